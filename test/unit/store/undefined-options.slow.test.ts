import * as t from 'io-ts';
import { firstValueFrom } from 'rxjs';
import { expect, it } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import { createStore as createCoreStore } from '../../../src/entries/core.js';
import { createFsm, openNode } from '../../../src/entries/fsm.js';
import { createStore, openReplica, openStore, readAt, table } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { fileLogs, openStores } from '../../../src/entries/stores.js';
import { localCluster } from '../../../src/entries/testing.js';
import { STORE_OPTIONS } from '../../../src/store/full-settings.js';
import { WRITE_OPTIONS } from '../../../src/store/open-store.js';
import { testFolder } from '../../support/folders/temporary-folders.js';

const Note = t.strict({ id: t.string });
const tables = { notes: table(Note, { primaryKey: 'id' }) };
const commands = { add: commandOn(tables)(t.string, (tx, id) => void tx.notes.put({ id })) };

/** The options of every kind of store, all undefined. */
const absent: object = Object.fromEntries(
  [
    ...STORE_OPTIONS,
    ...WRITE_OPTIONS,
    'log',
    'retain',
    'readOnly',
    'record',
    'skipBackfill',
    'onInvalid',
    'contiguous',
  ].map((name) => [name, undefined]),
);

it('stores in memory take an undefined option of any store as absent', async () => {
  createCoreStore({ ...absent, tables }).close();
  openReplica({ ...absent, tables }).close();
  using store = createStore({ ...absent, tables });
  (await store.fork(absent)).close();
});

it('writers and readers of a log do', async () => {
  const log = fileLog({ dir: testFolder() });
  await using writer = await openStore({ ...absent, tables, log });
  await writer.transact((tx) => tx.notes.insert({ id: 'a' }));
  await using reader = await openStore({ ...absent, tables, log, readOnly: true });
  expect(reader.now().notes.size).toBe(1);
});

it('a set of stores does', async () => {
  await using stores = await openStores({ ...absent, tables, logs: fileLogs({ dir: testFolder() }) });
  await stores.create('team');
  expect(await stores.use('team', (store) => store.now().notes.size)).toBe(0);
});

it('state machines and nodes do', async () => {
  using machine = createFsm({ ...absent, tables, commands });
  expect(machine.stateHash()).toBeTypeOf('string');
  await using node = await openNode({ ...absent, tables, commands, consensus: localCluster().member('n1') });
  await node.run('add', 'a');
});

it('an undefined limit is no limit', async () => {
  const limits: object = { batches: 2, ageMs: undefined, bytes: undefined };
  const snapshotEvery: object = { batches: 2, bytes: undefined };
  const log = fileLog({ dir: testFolder(), snapshotEvery });
  await using store = await openStore({ tables, log, keep: limits, retain: { ...limits, batches: 1000 } });
  for (const id of 'abcd') await store.transact((tx) => tx.notes.insert({ id }));
  expect(await readAt(store, 1, (db) => db.notes.size)).toBe(1);
  expect(() => createStore({ tables, keep: { batches: undefined } as object })).toThrow('must have a limit');
});

it('an index has one form if the others are undefined', () => {
  const byId = { on: ['id'] as const, ...({ each: undefined, by: undefined } as object) };
  expect(table(Note, { primaryKey: 'id', indexes: { byId } }).indexes).toHaveProperty('byId');
});

it('a misspelt option with a value is still refused', () => {
  expect(() => createStore({ tables, ...({ kepe: 'all' } as object) })).toThrow('kepe: unknown option');
});

it('`after: undefined` still makes a subscription, and `name: undefined` is still refused', async () => {
  using store = createStore({ tables });
  store.transact((tx) => tx.notes.insert({ id: 'a' }));
  expect(await firstValueFrom(store.changes({ after: undefined, from: 1 }))).toHaveProperty('ack');
  await expect(async () => firstValueFrom(store.changes({ name: undefined as never }))).rejects.toThrow('name');
});
