import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';

import { avro } from '../../../../src/entries/avro.js';
import { commandOn, Rejection } from '../../../../src/entries/commands.js';
import { json, openStore, table, undoStacks } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { nodeHandler } from '../../../../src/entries/server-node.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { platform } from '../../../../src/platform/platform.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { listen } from '../../../support/network/listen.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import {
  add,
  authenticate,
  bankCommands,
  open,
  poster,
  postRequest,
  queue,
  results,
  servedBank,
  servedTables,
} from '../../../support/servers/served-bank.js';
import { LaggingConnection } from '../../../support/sharing/lagging-connection.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

allowWarnings('QuotaNearlyReached', 'QuotaReached');

const handlerOf = (store: object, options = {}) =>
  serve<typeof servedTables>(store as never, { commands: bankCommands, authenticate, ...options });
const postTo = (store: object, options = {}) => poster(handlerOf(store, options));

describe('a store in files', () => {
  // On a busy machine, a request would use up its time slice, and pause.
  beforeEach(() => {
    const elapsed = vi.spyOn(platform, 'elapsed').mockReturnValue(0);
    return () => elapsed.mockRestore();
  });

  it.each([
    { codec: json, sync: false },
    { codec: avro, sync: true },
  ])('knows outcomes after it is opened again, with sync: $sync', async ({ codec, sync }) => {
    const options = { tables: servedTables, log: fileLog({ dir: testFolder(), codec }), sync: sync as false };
    const requests = [queue(1, [open('a'), add(-1), add(2)]), { commands: [{ id: '1', ...add(3) }] }];
    for (let life = 0; life < 3; life++) {
      await using store = await openStore(options);
      const answers = await Promise.all(requests.map((request) => postTo(store)(request)));
      expect([answers.map(results), store.head]).toEqual([[[undefined, 'Overdrawn', 2], [5]], 4]);
      if (life === 1) await store.saveSnapshot();
    }
  });

  it('syncs once for the commands of a request, refused ones included', async () => {
    await using store = await openStore({ tables: servedTables, log: fileLog({ dir: testFolder() }) });
    const post = postTo(store);
    await post(queue(1, [open('a')]));
    const syncs = () => store.stats().writes.syncs!.count;
    const before = syncs();
    const commands = Array.from({ length: 40 }, (_, i) => add(i % 2 === 0 ? 1 : -100));
    expect(results(await post(queue(2, commands))).slice(-2)).toEqual([20, 'Overdrawn']);
    expect(syncs() - before).toBe(1);
  });

  it('keeps the order if a command fails only at its commit', async () => {
    const limits = { accounts: table(t.strict({ id: t.string }), { primaryKey: 'id', limits: { rows: 1 } }) };
    const command = commandOn(limits);
    const commands = {
      open: command(t.string, (tx, id) => void tx.accounts.insert({ id }), { allow: true }),
      close: command(t.string, (tx, id) => tx.accounts.delete(id), { allow: true }),
    };
    await using store = await openStore({
      tables: { ...limits, ...sessionTables() },
      log: fileLog({ dir: testFolder() }),
    });
    const post = postTo(store, { commands, onError: () => {} });
    const steps = [open('a'), open('b'), { name: 'close', input: 'a' }, open('c'), { name: 'close', input: 'c' }];
    for (const request of [queue(1, steps), { commands: steps.map((one, i) => ({ id: `${i}`, ...one })) }])
      expect(results(await post(request))).toEqual([undefined, expect.any(String), true, undefined, true]);
  });

  it('answers 503 and records nothing when it is closed, and 403 when it is read-only', async () => {
    const log = fileLog({ dir: testFolder() });
    const store = await openStore({ tables: servedTables, log });
    const post = postTo(store);
    await store.close();
    expect((await post(queue(1, [open('a')]))).body).toMatchObject({ status: 503, code: 'StoreClosed' });
    await using reader = await openStore({ tables: servedTables, log, readOnly: true });
    expect((await postTo(reader)(queue(1, [open('a')]))).body).toMatchObject({ status: 403, reason: 'ReadOnly' });
    expect(reader.head).toBe(0);
  });
});

describe('a shared store', () => {
  async function openShared(medium: BlockMedium, options = {}) {
    const blocks = () => Promise.resolve(medium.open({ random: () => 1, delayMs: 0 }));
    const store = await openStore({
      tables: servedTables,
      log: sharedLog(blocks, { name: 'test', ...options }),
      retain: 'all',
    });
    onTestFinished(() => store.close());
    return store;
  }

  it('names the writer, or passes commands on to it', async () => {
    const medium = new BlockMedium();
    const address = await listen((request, response) => listener(request, response));
    const writer = await openShared(medium, { address });
    const listener = nodeHandler(handlerOf(writer, { prefix: '/api' }));
    const reader = await openShared(medium);
    const request = queue(1, [open('a'), add(2)]);
    expect((await postTo(reader)(request)).body).toMatchObject({ status: 503, reason: 'NotWriter', writer: address });
    const post = postTo(reader, { forward: (to: string) => `${to}/api` });
    expect(results(await post(request, { origin: 'http://bank.test' }))).toEqual([undefined, 2]);
    expect(writer.now().accounts.get('a')?.owner).toBe('ada');
    const { status, headers } = await post({ id: '1', ...add(-3) });
    expect([status, headers.get('content-type')]).toEqual([422, 'application/problem+json']);
  });

  it('passes the query string on, in which authenticate may find the login', async () => {
    const medium = new BlockMedium();
    const byToken = ({ url }: { url: string }) => ({ user: { id: new URL(url).searchParams.get('token') } });
    const writer = await openShared(medium);
    const address = await listen(nodeHandler(handlerOf(writer, { authenticate: byToken })));
    const handler = handlerOf(await openShared(medium), { authenticate: byToken, forward: () => address });
    await handler(postRequest({ id: '1', ...open('a') }, {}, 'http://bank.test/commands?token=a%26b'));
    expect(writer.now().accounts.get('a')?.owner).toBe('a&b');
  });

  it('passes a request on only once, and answers 503 if the writer does not answer', async () => {
    const medium = new BlockMedium();
    await openShared(medium);
    const reader = await openShared(medium);
    const self: string = await listen(nodeHandler(handlerOf(reader, { forward: () => self })));
    const broken = await listen((request) => request.socket.destroy());
    const request = { id: '1', ...open('a') };
    expect((await postTo(reader, { forward: () => self, onError: () => {} })(request)).body.reason).toBe('NotWriter');
    expect((await postTo(reader, { forward: () => broken, onError: () => {} })(request)).body.code).toBe(
      'OutcomeUnknown',
    );
  });

  it('runs commands once if two writers get them at the same time', async () => {
    const medium = new BlockMedium();
    const stores = [await openShared(medium, { writers: 'many' }), await openShared(medium, { writers: 'many' })];
    const request = queue(1, [open('a'), add(1), add(-5), add(1), add(-5), add(1)]);
    for (const answer of await Promise.all(stores.map((store) => postTo(store)(request))))
      expect(results(answer)).toEqual([undefined, 1, 'Overdrawn', 2, 'Overdrawn', 3]);
    await stores[0]!.sync();
    expect(stores[0]!.now().accounts.get('a')?.balance).toBe(3);
  });

  it('rejects a command only on a confirmed state, and otherwise answers 503 and stores no outcome', async () => {
    const medium = new BlockMedium();
    const first = await openShared(medium, { writers: 'many' });
    const connection = new LaggingConnection(medium.open());
    const log = sharedLog(() => Promise.resolve(connection.blocks), { name: 'test', writers: 'many' });
    await using late = await openStore({ tables: servedTables, log, retain: 'all' });
    await connection.startLagging();
    await postTo(first)(queue(1, [open('a'), add(5)]));
    // Only the confirmation fails, so the append of a rejection would succeed.
    connection.beforeRequest = () => {
      connection.reconnect();
      throw new Error('the connection is lost');
    };
    const withdraw = (id: string) => postTo(late)({ id, ...add(-3) });
    expect([(await withdraw('1')).status, connection.counts.appends]).toEqual([503, 0]);
    expect([(await withdraw('1')).status, (await withdraw('2')).status]).toEqual([200, 422]);
    expect(connection.counts).toEqual({ ranges: 3, appends: 2 });
  });
});

describe('undo', () => {
  it('reverts the writes of commands, but keeps their outcomes for retries', async () => {
    const { store, post } = servedBank();
    const request = queue(1, [open('a'), add(2), add(-9), { name: 'echo', input: 1 }]);
    await post(request);
    expect(undoStacks(store).undoable('ada')).toHaveLength(2);
    undoStacks(store).undo('ada');
    expect(results(await post(request))).toEqual([undefined, 2, 'Overdrawn', 1]);
    expect(store.now().accounts.get('a')?.balance).toBe(0);
  });
});

describe('erasure', () => {
  const Person = t.strict({ id: t.string, email: t.string, born: t.number });
  const people = table(Person, { primaryKey: 'id' });
  const command = commandOn({ people });
  const commands = {
    join: command(
      Person,
      (tx, person) => {
        const first = tx.people.get(person.id);
        if (first !== undefined) throw new Rejection('Taken', 'the id is taken', first);
        return tx.people.insert(person);
      },
      { allow: true },
    ),
  };
  const grace = { name: 'join', input: { id: 'user-grace', email: 'grace@example.org', born: 1906.25 } };

  it('removes results and the sessions of the erased user from state and files, and keeps other outcomes', async () => {
    const dir = testFolder();
    const options = { tables: { people, ...sessionTables() }, log: fileLog({ dir, codec: json }) };
    const requests = [queue(1, [grace, grace]), { commands: [{ id: '1', ...grace }] }];
    {
      await using store = await openStore(options);
      const post = postTo(store, { commands });
      for (const user of ['ada', 'user-grace'])
        for (const request of requests) await post(request, { authorization: `Bearer ${user}` });
      await store.saveSnapshot();
      expect((await eraseAsAdvised(store, { table: 'people', key: 'user-grace' })).kept).toEqual([]);
    }
    const files = readdirSync(dir).map((name) => readFileSync(join(dir, name), 'latin1'));
    expect(files.filter((text) => /grace|1906\.25/.test(text))).toEqual([]);
    await using store = await openStore(options);
    const answers = await Promise.all(requests.map((request) => postTo(store, { commands })(request)));
    expect(answers.map(results)).toEqual([['erased', 'Taken'], ['Taken']]);
    expect([store.now().people.size, store.now()['memoir.sessions'].size]).toEqual([0, 1]);
  });
});
