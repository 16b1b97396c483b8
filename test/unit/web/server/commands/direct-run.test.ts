import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { commandOn, Rejection } from '../../../../../src/entries/commands.js';
import { createFsm } from '../../../../../src/entries/fsm.js';
import { createStore, MemoirError, openStore, recordedCommand } from '../../../../../src/entries/index.js';
import { serve, type ServeOptions } from '../../../../../src/entries/server.js';
import { sharedLog } from '../../../../../src/storage/blocks/shared-log.js';
import { host } from '../../../../../src/web/server/host.js';
import { BlockMedium } from '../../../../support/logs/memory-block-store.js';
import {
  add,
  authenticate,
  bankCommands,
  bankTables,
  command,
  poster,
  servedTables,
} from '../../../../support/servers/served-bank.js';
import { servedNode, singleNode } from '../../../../support/servers/served-node.js';

const user = { id: 'ada' };
const commands = {
  ...bankCommands,
  full: command(
    t.null,
    () => {
      throw new Rejection('Full', 'for the operator', { at: new Date(5) }, { userMessage: 'It is full.' });
    },
    { allow: true },
  ),
  second: command(t.number, (_tx, n) => n, {
    allow: true,
    version: 2,
    upcasts: { 1: { codec: t.number, to: () => 0 } },
  }),
  put: command(t.string, (tx, id) => tx.accounts.put({ id, owner: 'ada', balance: 1 }), {
    allow: true,
    canUndo: () => true,
  }),
};

function setUp(options: Partial<Omit<ServeOptions<typeof servedTables>, 'commands'>> = {}) {
  const time = { now: 1000 };
  const store = createStore({ tables: servedTables, clock: () => time.now, expiry: 'transactions' });
  const handler = serve(store, { authenticate, ...options, commands });
  return { store, handler, time, post: poster(handler) };
}

describe('run', () => {
  it('stores the meta, the trace and the record of a request, and can be undone', async () => {
    const { store, handler, post } = setUp({ record: true, trace: true, prefix: '/' });
    const traceparent = '00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01';
    const request = new Request('http://bank.test/form', { headers: { traceparent, 'content-type': 'text/plain' } });
    const row = await handler.run('put', 'a', { user, request });
    expect(row).toEqual({ id: 'a', owner: 'ada', balance: 1 });
    expect(store.batch(1).meta).toMatchObject({ actor: 'ada', command: 'put', traceparent });
    expect(recordedCommand(store.batch(1))).toMatchObject({ input: 'a', user, outcome: { value: row } });
    expect((await post({ id: 'u', name: 'memoir.undo' })).body.value).toEqual({ command: 'put' });
  });

  it('is refused in the body of transactAsync, and stores no outcome for its id', async () => {
    const store = createStore({ tables: servedTables, onError() {} });
    const { result: handler } = await store.transactAsync(async () => {
      const served = serve(store, { authenticate, commands, record: true, access: { accounts: { read: true } } });
      await expect(served.run('put', 'a', { user, id: 'p' })).rejects.toMatchObject({ code: 'NestedTransaction' });
      return { run: served.run };
    });
    expect(store.head).toBe(0);
    expect(await handler.run('put', 'a', { user, id: 'p' })).toEqual({ id: 'a', owner: 'ada', balance: 1 });
  });

  it('takes its input at once and in the current version, and returns any plain data', async () => {
    const { handler } = setUp({ prefix: '/api' });
    const input = { at: new Date(7), big: 1n, text: 'é'.repeat(100_000) };
    const expected = { ...input };
    const running = handler.run('echo', input, { user });
    input.big = 2n;
    expect(await running).toEqual(expected);
    expect(await handler.run('second', 5, { user })).toBe(5);
  });

  it('rejects as a client does', async () => {
    const { handler } = setUp();
    const full = await handler.run('full', null, { user }).catch((error: unknown) => error);
    expect(full).toBeInstanceOf(Rejection);
    expect(full).toMatchObject({ code: 'Full', data: { at: new Date(5) }, userMessage: 'It is full.' });
    await expect(handler.run('open', 7 as never, { user })).rejects.toMatchObject({ code: 'RowInvalid' });
  });

  it("checks the command's `allow` function", async () => {
    const guarded = command(t.null, () => 'done', { allow: (_tx, { id }) => id === 'boss' });
    const handler = serve(createStore({ tables: servedTables }), { commands: { guarded }, authenticate });
    await expect(handler.run('guarded', null, { user })).rejects.toMatchObject({ code: 'NotAllowed' });
    expect(await handler.run('guarded', null, { user: { id: 'boss' } })).toBe('done');
  });

  it('removes hidden fields from the result', async () => {
    const { handler } = setUp({ access: { accounts: { read: true, hide: ['balance'] } }, hideInResults: true });
    expect(await handler.run('put', 'a', { user })).toEqual({ id: 'a', owner: 'ada' });
  });

  it('shares its ids with requests', async () => {
    const { handler, post } = setUp();
    await handler.run('open', 'a', { user });
    await post({ id: 'sent', ...add(1) });
    expect(await handler.run('add', add(1).input, { user, id: 'sent' })).toBe(1);
    expect(await handler.run('add', add(2).input, { user, id: 'run' })).toBe(3);
    expect((await post({ id: 'run', ...add(2) })).body).toMatchObject({ value: 3, repeated: true });
    await expect(handler.run('add', add(9).input, { user, id: 'run' })).rejects.toMatchObject({ code: 'Conflict' });
  });

  it('runs each call without an id, and keeps its outcome only briefly', async () => {
    const { store, handler, time } = setUp();
    await handler.run('open', 'a', { user, id: 'kept' });
    for (const balance of [1, 2]) expect(await handler.run('add', add(1).input, { user })).toBe(balance);
    time.now += 10_000;
    store.transact((tx) => tx.accounts.delete('a'));
    expect(Array.from(store.now()['memoir.commandIds'].scan(), ({ id }) => id)).toEqual(['kept']);
  });

  it('has the limits on sizes, but none on rates and connections, and outlasts a logout', async () => {
    const limits = { requestsPerSecond: 1, commandsPerSecond: 1, connectionsPerUser: 1, valuesPerInput: 3 };
    const { handler, post } = setUp({ limits });
    const numbers = Array.from({ length: 20 }, (_, i) => i);
    const running = Promise.all(numbers.map((n) => handler.run('echo', n, { user })));
    handler.disconnect('ada');
    expect(await running).toEqual(numbers);
    expect((await post({ id: '1', name: 'echo', input: 1 })).status).toBe(200);
    await expect(handler.run('echo', numbers, { user })).rejects.toMatchObject({ code: 'BatchTooLarge' });
  });

  it.each([
    ['toString', { user }, 'no command "toString"'],
    ['open', undefined, 'options of run'],
    ['open', {}, 'needs a user'],
    ['open', { user, id: '' }, 'id must be a unique text'],
    ['open', { user, key: 'k' }, 'no option "key"'],
  ])('refuses %s with %j', async (name, options, text) => {
    const { store, handler } = setUp();
    const running = handler.run(name as 'open', 'a', options as never);
    await expect(running).rejects.toMatchObject({ code: 'OptionInvalid', message: expect.stringContaining(text) });
    expect(store.head).toBe(0);
  });

  it('starts no command after the handler has closed', async () => {
    const { store, handler } = setUp();
    const waiting = handler.run('open', 'a', { user });
    handler.close();
    await expect(waiting).rejects.toBeInstanceOf(MemoirError);
    await expect(handler.run('open', 'a', { user })).rejects.toMatchObject({ code: 'StoreClosed' });
    expect(store.head).toBe(0);
  });

  it('proposes to a state machine, which applies a duplicate once, and refuses without propose', async () => {
    const own = { next: commandOn(bankTables)(t.null, (tx) => tx.nextId('n'), { allow: true }) };
    const fsm = createFsm({ tables: servedTables, commands: own });
    const apply = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
    const handler = serve(fsm, { commands: own, authenticate, propose: (data) => [apply(data), apply(data)][1]! });
    for (const n of [1, 2]) expect(await handler.run('next', null, { user })).toBe(n);
    const readOnly = serve(fsm, { commands: own, authenticate });
    await expect(readOnly.run('next', null, { user })).rejects.toMatchObject({ code: 'LogRefused' });
  });

  it('runs the commands of a node', async () => {
    const node = await singleNode({ tables: bankTables, commands: bankCommands });
    const { handler } = servedNode(node, { commands: bankCommands });
    const run = (name: string, input: unknown) => handler.run(name, input as never, { user });
    await run('open', 'a');
    expect(await run('add', add(2).input)).toBe(2);
  });
});

describe('run in a follower', () => {
  const request = { headers: new Headers({ authorization: 'Bearer ada' }) };

  async function setUpFollower() {
    const medium = new BlockMedium();
    const openShared = async () => {
      const log = sharedLog(() => Promise.resolve(medium.open({ random: () => 1, delayMs: 0 })), { name: 'test' });
      const store = await openStore({ tables: servedTables, log, retain: 'all' });
      onTestFinished(() => store.close());
      return store;
    };
    const writer = serve(await openShared(), { commands, authenticate });
    const fetch = vi.spyOn(host, 'fetch').mockImplementation((url, init) => writer(new Request(url, init)));
    onTestFinished(() => fetch.mockRestore());
    const store = await openShared();
    return { store, fetch, handler: serve(store, { commands, authenticate, forward: () => 'http://writer.test' }) };
  }

  it('forwards with the login of the request, and resolves when its own store has the command', async () => {
    const { store, handler } = await setUpFollower();
    await handler.run('open', 'a', { user, request });
    expect(store.now().accounts.get('a')?.owner).toBe('ada');
    await expect(handler.run('full', null, { user, request })).rejects.toMatchObject({ userMessage: 'It is full.' });
  });

  it('refuses without a login of that user, and reports the refusal of a middleware', async () => {
    const { store, fetch, handler } = await setUpFollower();
    const refusalOf = (options: object) => handler.run('open', 'a', { user, ...options }).catch((e: unknown) => e);
    expect(await refusalOf({})).toMatchObject({ code: 'OptionInvalid', path: 'request' });
    expect(await refusalOf({ request: {} })).toMatchObject({ code: 'TokenInvalid' });
    expect(await refusalOf({ request, user: { id: 'bob' } })).toMatchObject({ code: 'Conflict', path: 'user' });
    fetch.mockResolvedValue(new Response('slow down', { status: 429 }));
    expect(await refusalOf({ request })).toMatchObject({ code: 'LogRefused', message: expect.stringContaining('429') });
    expect(store.now().accounts.size).toBe(0);
  });
});
