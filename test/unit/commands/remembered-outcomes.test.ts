import * as t from 'io-ts';
import { expect, it, onTestFinished } from 'vitest';

import { commandOn, sessionTables } from '../../../src/entries/commands.js';
import { createFsm, openNode } from '../../../src/entries/fsm.js';
import { createStore, openStore, type MemoirError, type Store } from '../../../src/entries/index.js';
import { serve } from '../../../src/entries/server.js';
import { sharedLog } from '../../../src/storage/blocks/shared-log.js';
import { fileLog } from '../../../src/storage/file/file-log.js';
import { localCluster } from '../../../src/tools/testing/local-cluster.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';

const tables = sessionTables();
const commands = { fill: commandOn(tables)(t.number, (_tx, length) => 'x'.repeat(length), { allow: true }) };
const BOUND = 10_000;
const options = { tables, commands, outcomeBytesMax: BOUND, onError: () => undefined };
const FULL = { code: 'HistoryFull', reason: 'OutcomesFull' };
const user = { id: 'ada' };

function handlerOf(store: object, more: object = {}) {
  const given = { commands, authenticate: () => ({ user }), onError: () => undefined, ...more };
  const handler = serve(store as Store<typeof tables>, given);
  onTestFinished(() => handler.close());
  return handler;
}

it.each([
  ['retention', { retention: 5 }],
  ['retention.idMs', { retention: { idMs: 0 } }],
  ['retention.batches', { retention: { batches: 5 } }],
  ['outcomeBytesMax', { outcomeBytesMax: -1 }],
])('refuses an invalid %s', (path, given) => {
  expect(() => createStore({ ...options, ...(given as object) })).toThrow(expect.objectContaining({ path }));
});

it('warns before it refuses, and has room again when outcomes expire', async () => {
  let now = 0;
  const warnings: unknown[] = [];
  const onError = (error: unknown) => warnings.push((error as MemoirError).reason);
  const retention = { idMs: 1000 };
  const store = createStore({ ...options, retention, onError, clock: () => now, expiry: 'transactions' });
  await store.run('fill', 0.8 * BOUND, { id: 'a' });
  expect(warnings).toEqual([]);
  await store.run('fill', BOUND, { id: 'b' });
  expect(warnings).toEqual(['QuotaNearlyReached']);
  now = 999;
  await expect(store.run('fill', 1, { id: 'c' })).rejects.toMatchObject(FULL);
  now = 1000;
  expect(await store.run('fill', 1, { id: 'c' })).not.toHaveProperty('repeated');
});

it('counts the outcomes again after a restart and after a restore', async () => {
  const dir = testFolder();
  const open = () => openStore({ ...options, outcomeBytesMax: 1_000_000, log: fileLog({ dir }) });
  const first = await open();
  for (const id of 'abcd') await first.run('fill', 300_000, { id });
  await first.close();
  await using second = await open();
  await expect(second.run('fill', 1, { id: 'e' })).rejects.toMatchObject(FULL);

  const store = createStore(options);
  await store.run('fill', 1, { id: 'e' });
  const inMemory = createStore({ ...options, outcomeBytesMax: Infinity });
  await inMemory.run('fill', BOUND, { id: 'a' });
  await store.restore(await inMemory.snapshot().toBytes());
  await expect(store.run('fill', 1, { id: 'e' })).rejects.toMatchObject(FULL);
});

it('answers the retry of an id that another writer of a shared log has run, although it is full', async () => {
  const medium = new BlockMedium();
  const log = () => sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers: 'many' });
  await using large = await openStore({ ...options, outcomeBytesMax: Infinity, log: log(), retain: 'all' });
  await using full = await openStore({ ...options, log: log(), retain: 'all' });
  await full.run('fill', BOUND, { id: 'a' });
  await large.run('fill', 1, { id: 'b' });
  expect(await full.run('fill', 1, { id: 'b' })).toMatchObject({ value: 'x', repeated: true });
});

it('refuses a new id on every node of a cluster', async () => {
  const cluster = localCluster();
  const nodes = await Promise.all(['a', 'b', 'c'].map((id) => openNode({ ...options, consensus: cluster.member(id) })));
  onTestFinished(async () => void (await Promise.all(nodes.map((node) => node.close()))));
  await nodes[0]!.run('fill', BOUND, { id: 'a' });
  for (const node of nodes) {
    await expect(node.run('fill', 1, { id: 'b' })).rejects.toMatchObject(FULL);
    expect(await node.run('fill', BOUND, { id: 'a' })).toMatchObject({ repeated: true });
  }
});

it('lets a full machine refuse to encode a new id, but not to apply one', () => {
  const fsm = createFsm({ ...options, retention: { idMs: 1024 } });
  const encode = (id: string, at = 0) => fsm.encode('fill', BOUND, { id, at });
  const answers = [encode('a'), encode('b')].map((data, i) => fsm.apply({ index: i + 1, term: 1, data }).status);
  expect(answers).toEqual(['accepted', 'accepted']);
  expect(() => encode('c')).toThrow(expect.objectContaining(FULL));
  expect(fsm.apply({ index: 3, term: 1, data: encode('a') })).toMatchObject({ repeated: true });
  expect(fsm.apply({ index: 4, term: 1, data: encode('c', 1024) })).toMatchObject({ status: 'accepted' });
});

it.each([false, true])("gives a server the store's retention and bound, with a wrapper: %s", async (isWrapped) => {
  const store = createStore({ ...options, retention: { idMs: 5000 }, clock: () => 0, expiry: 'transactions' });
  const wrapper = new Proxy(store, {
    get(target, name) {
      const member: unknown = typeof name === 'symbol' ? undefined : Reflect.get(target, name);
      return typeof member === 'function' ? (member.bind(target) as unknown) : member;
    },
  });
  const handler = handlerOf(isWrapped ? wrapper : store);
  await handlerOf(store, { retention: { idMs: 60 } }).run('fill', 1, { user, id: 'a' });
  await handler.run('fill', BOUND / 4, { user, id: 'b' });
  expect(Array.from(store.now()['memoir.commandIds'].scan(), ({ expires }) => expires)).toEqual([60, 5000]);
  await expect(handler.run('fill', 1, { user, id: 'c' })).rejects.toThrow(`outcomeBytesPerUser of ${BOUND / 4}`);

  // The program's own calls have no user's share, and the outcomes of users count towards their bound.
  for (const id of 'abc') await store.run('fill', BOUND / 4, { id });
  await expect(store.run('fill', 1, { id: 'd' })).rejects.toMatchObject(FULL);
});
