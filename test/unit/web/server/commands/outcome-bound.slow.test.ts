import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { connect } from '../../../../../src/entries/client.js';
import { createFsm } from '../../../../../src/entries/fsm.js';
import { createStore, openStore } from '../../../../../src/entries/index.js';
import { sharedLog } from '../../../../../src/entries/log-shared.js';
import { serve } from '../../../../../src/entries/server.js';
import { platform } from '../../../../../src/platform/platform.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import {
  authenticate,
  bankCommands,
  bankTables,
  command,
  poster,
  queue,
  results,
  servedBank,
  servedTables,
} from '../../../../support/servers/served-bank.js';
import { allowWarnings } from '../../../../support/assertions/warnings.js';
import { eraseAsAdvised } from '../../../../support/stores/erase-as-advised.js';

allowWarnings('QuotaNearlyReached', 'QuotaReached');

const commands = { ...bankCommands, fill: command(t.number, (_tx, length) => 'x'.repeat(length), { allow: true }) };

/** Three outcomes of `fill` reach it. */
const LIMIT = 25_000;
const limits = { outcomeBytesPerUser: LIMIT };
const fill = { name: 'fill', input: 10_000 };
const small = { name: 'fill', input: 1 };
const withIds = (...ids: string[]) => ({ commands: ids.map((id) => ({ id, ...fill })) });
const as = (user: string) => ({ authorization: `Bearer ${user}` });
const postTo = (served: object, options: object = {}) =>
  poster(serve<typeof servedTables>(served as never, { commands, authenticate, limits, ...options }));

/** For each command, whether it has run now, has run before, or was refused. */
const fates = ({ body }: { body: { outcomes: ({ repeated?: true } | null)[] } }) =>
  body.outcomes.map((one) => (one === null ? 'refused' : one.repeated ? 'repeated' : 'new'));

it.each([
  ['outcomeBytesPerUser', limits],
  ['outcomeBytesPerStore', { outcomeBytesPerUser: 9 * LIMIT, outcomeBytesPerStore: 2 * LIMIT }],
])('warns once near %s, and once when it refuses a command', async (name, given) => {
  const warnings: unknown[] = [];
  const post = postTo(createStore({ tables: servedTables }), {
    limits: given,
    onError: (error: { path?: string; reason: string }) =>
      error.path === `limits.${name}` && warnings.push(error.reason),
  });
  await post(withIds('a', 'b'));
  expect(warnings).toEqual([]);
  await post(withIds('c'));
  expect(warnings).toEqual(['QuotaNearlyReached']);
  for (const id of ['d', 'e']) await post(withIds(id));
  expect(warnings).toEqual(['QuotaNearlyReached', 'QuotaReached']);
});

describe('outcomeBytesPerUser', () => {
  it('refuses new commands before they run, and answers repeated ones anywhere in a request', async () => {
    const { store, post } = servedBank({ commands, limits });
    const first = await post(withIds('a', 'b', 'c', 'd'));
    expect(fates(first)).toEqual(['new', 'new', 'new', 'refused']);
    const limit = { name: 'outcomeBytesPerUser', value: LIMIT };
    expect(first.body).toMatchObject({ status: 429, reason: 'LimitExceeded', limit, path: 'commands.3' });
    expect([first.status, first.headers.get('content-type')]).toEqual([429, 'application/problem+json']);
    expect(fates(await post(withIds('a', 'd', 'b', 'e')))).toEqual(['repeated', 'refused', 'repeated', 'refused']);
    expect((await post({ id: 'c', ...fill })).status).toBe(200);
    expect((await post({ id: 'd', ...fill })).body).toMatchObject({ status: 429, limit });
    expect((await post({ id: 'invalid', name: 'fill', input: 'x' })).status).toBe(429);
    expect(store.head).toBe(3);
    expect((await post(withIds('a'), as('bob'))).status).toBe(200);
  });

  it('counts sessions without outcomes', async () => {
    const { store, post } = servedBank({ commands, limits });
    const statuses = new Set<number>();
    for (let i = 0; i < 80; i++)
      statuses.add((await post({ ...queue(1, [{ name: 'open', input: `${i}` }]), client: `${i}` })).status);
    expect([...statuses]).toEqual([200, 429]);
    expect(store.now()['memoir.sessions'].size).toBeLessThan(LIMIT / 400);
  });

  it('says when there is room again, even if no transaction has deleted the expired outcomes', async () => {
    let now = 0;
    const { post } = servedBank({ commands, limits }, { clock: () => now, expiry: 'transactions' });
    await post({ id: 'small', ...small });
    now += 3_600_000;
    await post(withIds('a', 'b', 'c'));
    now += 3_600_000;
    const seconds = Number((await post(withIds('d'))).headers.get('retry-after'));
    expect(seconds / 3600).toBeCloseTo(23, 0);
    expect((await post(queue(1, [fill]))).body.retryAfter).toBe(60);
    now += 1000 * seconds;
    expect(fates(await post(withIds('d', 'e')))).toEqual(['new', 'new']);
  });

  it('lets a queue confirm its outcomes, and go on', async () => {
    const { post } = servedBank({ commands, limits });
    const first = await post(queue(1, [fill, fill, fill, fill]));
    expect([first.status, fates(first)]).toEqual([413, ['new', 'new', 'new', 'refused']]);
    expect((await post(queue(4, [fill]))).status).toBe(429);
    expect(fates(await post(queue(4, [fill, fill], 3)))).toEqual(['new', 'new']);
  });

  it('lets a user far above the limit confirm outcomes, but not keep growing', async () => {
    const { store, post: unlimited } = servedBank({ commands });
    const of = (client: string, request: object) => ({ ...request, client });
    await unlimited(withIds('a', 'b', 'c', 'd', 'e', 'f'));
    for (const client of ['x', 'y']) await unlimited(of(client, queue(1, [small])));
    const post = postTo(store);
    expect((await post(of('x', queue(2, [fill], 1)))).status).toBe(200);
    expect((await post(of('y', queue(2, [fill], 1)))).status).toBe(429);
    expect((await post(of('x', queue(3, [small], 2)))).status).toBe(200);
    expect((await post(of('y', queue(2, [small], 1)))).status).toBe(200);
  });

  it('counts many rows in steps, with the writes that happen meanwhile', async () => {
    const { store, post: unlimited } = servedBank({ commands });
    await unlimited(
      queue(
        1,
        Array.from({ length: 200 }, () => fill),
      ),
    );
    const scheduled = postTo(store, { limits: { outcomeBytesPerUser: 1e6 } });
    expect((await scheduled(withIds('a'))).status).toBe(429);
    const post = postTo(store, { limits: { outcomeBytesPerUser: 1e6 } });
    await Promise.all([post(withIds('a'), as('bob')), unlimited(queue(201, [small], 200))]);
    expect([(await post(withIds('a'))).status, (await scheduled(withIds('b'))).status]).toEqual([200, 200]);
  });

  it('follows a restore and an erasure', async () => {
    const { store, post } = servedBank({ commands, limits });
    await post({ id: 'open', name: 'open', input: 'secret-account' });
    const snapshot = await store.snapshot().toBytes();
    const echo = (id: string) => ({ id, name: 'echo', input: `secret-account ${'x'.repeat(LIMIT)}` });
    expect([(await post(echo('a'))).status, (await post(echo('b'))).status]).toEqual([200, 429]);
    await store.restore(snapshot);
    expect([(await post(echo('b'))).status, (await post(echo('c'))).status]).toEqual([200, 429]);
    // The results are the person's own, since the person has run the commands.
    await eraseAsAdvised(store, { table: 'accounts', key: 'secret-account' }, { texts: ['ada'] });
    expect((await post(echo('c'))).status).toBe(200);
  });

  it('holds for the processes of a shared log together', async () => {
    const medium = new BlockMedium();
    const log = () => sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers: 'many' });
    await using one = await openStore({ tables: servedTables, log: log(), retain: 'all' });
    await using other = await openStore({ tables: servedTables, log: log(), retain: 'all' });
    const [postToOne, postToOther] = [postTo(one), postTo(other)];
    await postToOther(withIds('a'));
    await one.sync();
    await postToOne(withIds('b', 'c'));
    await other.sync();
    expect(fates(await postToOther(withIds('d', 'c')))).toEqual(['refused', 'repeated']);
  });

  it('counts commands in flight, and proposes none that it refuses', async () => {
    const clock = vi.spyOn(platform, 'clock').mockReturnValue(0);
    onTestFinished(() => clock.mockRestore());
    const fsm = createFsm({ tables: servedTables, commands });
    async function propose(data: Uint8Array) {
      await new Promise((resolve) => setImmediate(resolve));
      return fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
    }
    const post = postTo(fsm, { propose });
    const answers = await Promise.all(Array.from({ length: 50 }, (_, i) => post(withIds(`a${i}`, `b${i}`))));
    expect([answers.flatMap(fates).filter((one) => one === 'new').length, fsm.appliedIndex]).toEqual([3, 3]);

    // No timer deletes the expired rows of a state machine.
    clock.mockReturnValue(1000 * answers.at(-1)!.body.retryAfter);
    expect((await post(withIds('later'))).status).toBe(200);
  });
});

describe('outcomeBytesPerStore', () => {
  const many = withIds(...Array.from({ length: 100 }, (_, i) => `${i}`));
  const ofStore = (bytes: number) => ({ outcomeBytesPerStore: bytes, outcomeBytesPerUser: Infinity });

  it('refuses the users with the most stored outcomes, and keeps room for others', async () => {
    const { store, post } = servedBank({ commands, limits: ofStore(1e6) });
    for (const user of ['ada', 'bob', 'cy'])
      expect((await post(many, as(user))).body).toMatchObject({ limit: { name: 'outcomeBytesPerStore' } });
    expect(store.now()['memoir.commandIds'].size).toBeLessThan(100);
    expect((await post(withIds('a', 'b', 'c'), as('dee'))).status).toBe(200);
    expect((await post(withIds('more'))).body).toMatchObject({ status: 429, retryAfter: 60 });
  });

  it('accepts commands of users with few outcomes until the store is at twice the limit', async () => {
    const { store, post } = servedBank({ commands });
    await post(many);
    const full = postTo(store, { limits: ofStore(800_000) });
    expect([(await full(withIds('a'))).status, (await full(withIds('a'), as('bob'))).status]).toEqual([429, 200]);
    expect((await postTo(store, { limits: ofStore(500_000) })(withIds('a'), as('cy'))).status).toBe(429);
  });
});

describe('memoir/client', () => {
  function clientOf(store: object, options: object) {
    const handler = serve<typeof servedTables>(store as never, { commands, authenticate, ...options });
    const statuses: number[] = [];
    async function fetch(url: string, init: RequestInit) {
      const response = await handler(new Request(url, init));
      if (url.endsWith('commands')) statuses.push(response.status);
      return response;
    }
    const user = { id: 'ada' };
    const client = connect({ url: 'http://bank.test', tables: bankTables, commands, user, headers: as('ada'), fetch });
    onTestFinished(() => client.close());
    return { client, statuses };
  }

  it('keeps its queue after a 429, and goes on when there is room', async () => {
    let now = 0;
    const store = createStore({ tables: servedTables, clock: () => now, expiry: 'transactions' });
    const options = { limits, retention: { idMs: 500 } };
    expect(results(await postTo(store, options)(withIds('a', 'b', 'c')))).toHaveLength(3);
    const { client, statuses } = clientOf(store, options);
    const done = Promise.all([client.run('open', 'a'), client.run('add', { id: 'a', amount: 2 })]);
    await vi.waitUntil(() => statuses.includes(429), { timeout: 20_000 });
    now += 1000;
    expect([await done, store.head]).toEqual([[undefined, 2], 5]);
  });

  it('completes all commands even if their results together exceed the limit', async () => {
    const store = createStore({ tables: servedTables });
    const { client, statuses } = clientOf(store, { limits });
    const texts = await Promise.all(Array.from({ length: 20 }, (_, i) => client.run('fill', 10_000 + i)));
    expect(texts.map((text) => text.length - 10_000)).toEqual([...texts.keys()]);
    expect([new Set(statuses), store.head]).toEqual([new Set([413, 200]), 20]);
  });

  it('continues with the next command after one that exceeds valuesPerInput', async () => {
    const { client } = clientOf(createStore({ tables: servedTables }), { limits: { valuesPerInput: 3 } });
    const [large, next] = await Promise.allSettled([client.run('echo', [1, 2, 3]), client.run('echo', [1, 2])]);
    expect([large, next]).toMatchObject([{ reason: { code: 'BatchTooLarge' } }, { value: [1, 2] }]);
  });
});
