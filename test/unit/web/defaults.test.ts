import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { connect } from '../../../src/entries/client.js';
import { commandOn } from '../../../src/entries/commands.js';
import { createFsm, openNode } from '../../../src/entries/fsm.js';
import { createStore, table } from '../../../src/entries/index.js';
import { queryOn } from '../../../src/entries/query.js';
import { serve, sessionTables, type ServedHandler } from '../../../src/entries/server.js';
import { localCluster } from '../../../src/entries/testing.js';
import { watch } from '../../support/servers/synced-desk.js';

const Task = t.intersection([t.type({ id: t.string, cost: t.number }), t.partial({ due: t.string })]);
const tables = { tasks: table(Task, { primaryKey: 'id' }) };
const command = commandOn(tables).forUser();
const commands = {
  add: command(t.string, (tx, id) => tx.tasks.insert({ id, cost: 5, due: 'Monday' }), { allow: true }),
  clear: command(t.string, (tx, id) => void tx.tasks.update(id, { due: undefined }), { allow: true }),
};
const open = command(t.null, () => 'ran');
const definitions = { tables: { ...tables, ...sessionTables() } };
const user = { id: 'ada' };
const tasks = queryOn(tables)('tasks');

function serveTasks(served: object, options: object = {}): ServedHandler {
  const access = { tasks: { read: true, hide: ['cost'] } };
  const all = { commands, access, authenticate: () => ({ user }), onError() {}, ...options };
  const handler = serve(served as never, all as never);
  onTestFinished(() => handler.close());
  return handler;
}

function clientOf(handler: ServedHandler, options: object = {}) {
  const requests: string[] = [];
  const fetch = (url: string, init: RequestInit) => {
    requests.push(new URL(url).pathname);
    return handler(new Request(url, init));
  };
  const client = connect({ url: 'http://tasks.test', tables, commands, user, fetch, ...options });
  onTestFinished(() => client.close());
  return { client, requests, seen: watch(client.live(tasks)) };
}

function storeOf(): Promise<object> {
  return Promise.resolve(createStore(definitions));
}

async function nodeOf(options: object = {}) {
  const node = await openNode({ ...definitions, commands, consensus: localCluster().member('a'), ...options });
  onTestFinished(() => node.close());
  await node.waitForRelease();
  return node;
}

const refusalOf = (path: string, message: RegExp): unknown =>
  expect.objectContaining({ code: 'DefinitionInvalid', path, message: expect.stringMatching(message) as unknown });

describe.each<[string, (options?: object) => Promise<object>]>([
  ['a store', storeOf],
  ['a state machine', (options) => Promise.resolve(createFsm({ ...definitions, commands, ...options }))],
  ['a node', nodeOf],
])('serve, for %s,', (_kind, create) => {
  it('refuses commands without allow, and says how to go on', async () => {
    const all = { commands: { ...commands, open, other: open } };
    const served = await create(all);
    expect(() => serveTasks(served, all)).toThrow(refusalOf('commands.open.allow', /run open, other:.*`allow: true`/));
  });

  it.each(['edition', 'requireAllow', 'defaultPast'])('has no option %s', async (name) => {
    const served = await create();
    expect(() => serveTasks(served, { [name]: false })).toThrow(refusalOf(name, /is not an option of serve: use/));
  });
});

describe.each([
  ['a store', storeOf],
  ['a node', nodeOf],
])('a server of %s', (_kind, create) => {
  it.each([
    ['hides fields in results', {}, false],
    ['hides fields in results if hideInResults is undefined', { hideInResults: undefined }, false],
    ['leaves them with hideInResults: false', { hideInResults: false }, true],
  ])('%s', async (_title, options, hasCost) => {
    const { client } = clientOf(serveTasks(await create(), options));
    expect('cost' in (await client.run('add', 'a'))).toBe(hasCost);
  });

  it.each([
    ['denies the past', {}, { problem: { status: 403, reason: 'PastDenied' } }],
    ['shows the past if the rule grants it', { past: true }, [{ id: 'a' }]],
  ])('%s', async (_title, grant, expected) => {
    const { client } = clientOf(serveTasks(await create(), { access: { tasks: { read: true, ...grant } } }));
    await client.run('add', 'a');
    const { position } = client.status;
    await client.run('add', 'b');
    expect(await client.query(tasks, { at: position! }).catch((error: unknown) => error)).toMatchObject(expected);
  });
});

it.each([
  ['connects again within a minute', {}, true],
  ['keeps its stream with reconnectMs: Infinity', { reconnectMs: Infinity }, false],
])('a client %s, and needs no login', async (_title, options, reconnects) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'], shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  const { client, requests, seen } = clientOf(serveTasks(createStore(definitions), options));
  const needs = new Set<unknown>();
  client.statusChanges().subscribe((status) => needs.add(status.needs));
  await client.run('add', 'a');
  const streams = () => requests.filter((path) => path === '/sync').length;
  const before = streams();
  // Each command waits for the stream, which therefore is never silent for long.
  for (let i = 0; i < 6; i++) {
    await vi.advanceTimersByTimeAsync(10_000);
    await client.run('add', `b${i}`);
  }
  expect([streams() > before, seen.last().value.length, [...needs]]).toEqual([reconnects, 7, [undefined]]);
});

describe('a client', () => {
  it('freezes rows and refuses undefined in a patch as its server does', async () => {
    const handler = serveTasks(createStore(definitions), { access: { tasks: { read: true } } });
    const { client, seen } = clientOf(handler);
    await client.run('add', 'a');
    expect(Object.isFrozen(seen.last().value[0])).toBe(true);
    const clearing = client.run('clear', 'a').catch(({ code }: { code: string }) => code);
    expect([seen.last().value[0]!.due, await clearing]).toEqual(['Monday', 'RowInvalid']);
    expect(seen.last().value[0]!.due).toBe('Monday');
  });

  it.each(['edition', 'freezeRows', 'readOnlyDates', 'requireStableRows', 'undefinedInPatch', 'updateCopy'])(
    'has no option %s',
    (path) => {
      const message = expect.stringContaining(`connect has no option ${path}: use`) as unknown;
      const refusal = expect.objectContaining({ code: 'OptionInvalid', path, message }) as unknown;
      expect(() => connect({ url: '/', tables, user, [path]: false })).toThrow(refusal);
    },
  );

  it('has no option mode, and says to remove it', () => {
    expect(() => connect({ url: '/', tables, user, mode: 'production' } as never)).toThrow('mode: remove it');
  });
});
