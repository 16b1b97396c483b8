import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { connect } from '../../../src/entries/client.js';
import { commandOn } from '../../../src/entries/commands.js';
import { openNode } from '../../../src/entries/fsm.js';
import { createStore, table } from '../../../src/entries/index.js';
import { queryOn } from '../../../src/entries/query.js';
import { serve, sessionTables, type ServedHandler } from '../../../src/entries/server.js';
import { localCluster } from '../../../src/entries/testing.js';
import { poster } from '../../support/servers/served-bank.js';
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
const EDITION = { edition: 2027 } as const;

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

function storeOf({ edition }: { edition?: 2027; commands?: object }): Promise<object> {
  return Promise.resolve(createStore({ ...definitions, ...(edition && { edition }) }));
}

async function nodeOf(options: object, consensus = localCluster().member('a')) {
  const node = await openNode({ ...definitions, commands, release: 1, consensus, ...options });
  onTestFinished(() => node.close());
  return node;
}

async function activeNode(options: object) {
  const node = await nodeOf(options);
  await node.activate();
  return node;
}

describe.each([
  ['a store', storeOf],
  ['a node', activeNode],
])('a server of %s', (_kind, create) => {
  it('requires allow with the edition or requireAllow, and says how to go on', async () => {
    const all = { commands: { ...commands, open } };
    const [plain, safe] = [await create(all), await create({ ...all, ...EDITION })];
    const message = expect.stringMatching(/run open\..*`allow: true`.*`requireAllow: false`/) as unknown;
    const refusal = expect.objectContaining({ code: 'DefinitionInvalid', path: 'commands.open.allow', message });
    expect(() => serveTasks(safe, all)).toThrow(refusal);
    expect(() => serveTasks(plain, { ...all, requireAllow: true })).toThrow(refusal);
    expect(() => serveTasks(plain, { requireAllow: 1 })).toThrow('requireAllow must be true or false');
    for (const handler of [serveTasks(plain, all), serveTasks(safe, { ...all, requireAllow: false })])
      expect((await poster(handler)({ id: '1', name: 'open' })).body.value).toBe('ran');
  });

  it.each([
    ['hides fields in results and denies the past with the edition', EDITION, {}, true],
    ['does neither without it', {}, {}, false],
    ['does neither if its options say so', EDITION, { hideInResults: false, defaultPast: true }, false],
  ])('%s', async (_title, edition, options, isSafe) => {
    const { client } = clientOf(serveTasks(await create(edition), options));
    expect('cost' in (await client.run('add', 'a'))).toBe(!isSafe);
    const { position } = client.status;
    await client.run('add', 'b');
    const past = await client.query(tasks, { at: position! }).catch((error: unknown) => error);
    expect(past).toMatchObject(isSafe ? { problem: { status: 403, reason: 'PastDenied' } } : [{ id: 'a' }]);
  });
});

it('a rule grants the past under the edition', async () => {
  const store = createStore({ ...definitions, ...EDITION });
  const { client } = clientOf(serveTasks(store, { access: { tasks: { read: true, past: true } } }));
  await client.run('add', 'a');
  expect(await client.query(tasks, { at: 0 })).toEqual([]);
});

it('a node with the edition serves the commands of its previous release without allow', async () => {
  const consensus = localCluster().member('a');
  const previous = { ...definitions, release: 1, commands: { open } };
  const old = await nodeOf(previous, consensus);
  await old.activate();
  await old.close();
  const stated = { commands: { open: command(t.null, () => 'new', { allow: true }) } };
  const node = await nodeOf({ ...EDITION, ...stated, release: 2, previous, activation: 'manual' }, consensus);
  await node.read(() => undefined);
  expect((await poster(serveTasks(node, stated))({ id: '1', name: 'open' })).body.value).toBe('ran');
});

it.each([
  ['connects again within a minute with the edition', EDITION, {}, true],
  ['keeps its stream without the edition', {}, {}, false],
  ['keeps its stream with reconnectMs: Infinity', EDITION, { reconnectMs: Infinity }, false],
])('a client %s, and needs no login', async (_title, edition, options, reconnects) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'], shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
  const { client, requests, seen } = clientOf(serveTasks(createStore({ ...definitions, ...edition }), options));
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
  it.each([
    ['with the edition', EDITION, true],
    ['with the named options', { undefinedInPatch: 'refuse', freezeRows: true }, true],
    ['without the edition', {}, false],
    ['with the edition and other options', { ...EDITION, undefinedInPatch: 'clear', freezeRows: false }, false],
  ] as const)('%s treats patches and rows as its server does', async (_title, rules, isSafe) => {
    const options = { ...rules, mode: 'production' } as const;
    const handler = serveTasks(createStore({ ...definitions, ...options }), { access: { tasks: { read: true } } });
    const { client, seen } = clientOf(handler, options);
    await client.run('add', 'a');
    expect(Object.isFrozen(seen.last().value[0])).toBe(isSafe);
    const clearing = client.run('clear', 'a').catch(({ code }: { code: string }) => code);
    const predicted = seen.last().value[0]!.due;
    expect([predicted, await clearing]).toEqual(isSafe ? ['Monday', 'RowInvalid'] : [undefined, undefined]);
    expect(seen.last().value[0]!.due).toBe(predicted);
  });

  it('refuses an unknown rule for patches', () => {
    const options = { url: '/', tables, user, undefinedInPatch: 'ignore' as never };
    expect(() => connect(options)).toThrow("undefinedInPatch must be 'clear' or 'refuse'");
  });
});
