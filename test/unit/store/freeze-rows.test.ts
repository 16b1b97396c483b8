// Rows are frozen however they have entered a store.
import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { commandOn } from '../../../src/entries/commands.js';
import { createStore as createCoreStore } from '../../../src/entries/core.js';
import { groupBy, count } from '../../../src/entries/folds.js';
import { createFsm, openNode } from '../../../src/entries/fsm.js';
import { bytes, createStore, date, openReplica, openStore, readAt, table } from '../../../src/entries/index.js';
import { readSnapshot } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import { fileLogs, openStores } from '../../../src/entries/stores.js';
import { localCluster } from '../../../src/entries/testing.js';
import { SEGMENT_BATCHES } from '../../../src/log/memory/memory-log.js';
import { idle } from '../../support/async/background-work.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';
import { olderRules } from '../../support/stores/older-rules.js';

const Note = t.strict({ id: t.number, text: t.string, tags: t.array(t.strict({ name: t.string })) });
const tables = { notes: table(Note, { primaryKey: 'id' }) };
const options = { tables } as const;
const note = (id: number, text = 'first') => ({ id, text, tags: [{ name: 'a' }] });

interface Writable {
  transact(body: (tx: { notes: { put(row: t.TypeOf<typeof Note>): unknown } }) => unknown): unknown;
}

/** Batch 1 inserts the notes 1 and 2, and batch 2 updates the first. */
async function filled<S extends Writable>(store: S): Promise<S> {
  await store.transact((tx) => [tx.notes.put(note(1)), tx.notes.put(note(2))]);
  await store.transact((tx) => tx.notes.put(note(1, 'second')));
  return store;
}

function expectFrozen(...rows: unknown[]): void {
  expect(rows).not.toEqual([]);
  for (const row of rows) {
    const { tags } = row as t.TypeOf<typeof Note>;
    expect([row, tags, tags[0]!].map(Object.isFrozen)).toEqual([true, true, true]);
  }
}

function expectFrozenUpdate(batch: { changes: readonly { before?: unknown; after?: unknown }[] } | undefined): void {
  expectFrozen(batch!.changes[0]!.before, batch!.changes[0]!.after);
}

describe('a write', () => {
  it.each([createStore, createCoreStore as typeof createStore])('stores a row that cannot be modified', (create) => {
    const store = create(options);
    const given = note(1);
    const { result } = store.transact((tx) => [
      tx.notes.insert(given),
      tx.notes.put(note(2)),
      tx.notes.update(2, { tags: [{ name: 'b' }] }),
      tx.notes.update(2, (row) => Object.assign(row, { text: 'second' })),
    ]);
    expectFrozen(...result);
    expect(() => (result[0]!.tags as unknown[]).pop()).toThrow(TypeError);
    expect(store.now().notes.get(1)).toEqual(note(1));
    expect([given, given.tags].map(Object.isFrozen)).toEqual([false, false]);
  });

  it('does not freeze its row in an entry of 0.12 without the rule', () => {
    const store = createStore({ ...options, ...olderRules({ freezeRows: false, mode: 'production' }) });
    expect(Object.isFrozen(store.transact((tx) => tx.notes.insert(note(1))).result)).toBe(false);
  });

  it('copies bytes', () => {
    const scans = table(t.strict({ id: t.number, at: date, image: bytes }), { primaryKey: 'id' });
    const store = createStore({ ...options, tables: { scans } });
    const given = { id: 1, at: new Date(0), image: Uint8Array.of(1) };
    const row = store.transact((tx) => tx.scans.insert(given)).result;
    row.image.fill(5);
    expect(Object.isFrozen(row)).toBe(true);
    expect(store.now().scans.get(1)).toEqual({ id: 1, at: new Date(0), image: Uint8Array.of(1) });
  });

  it('freezes the rows of an asynchronous transaction', async () => {
    const store = createStore(options);
    const { result } = await store.transactAsync(async (tx) => Promise.resolve(tx.notes.insert(note(1))));
    expectFrozen(result, store.now().notes.get(1));
  });

  it('freezes the rows of a projection, also when a restore builds it', async () => {
    const totals = groupBy({ name: 'totals', of: tables, by: ['text'], measures: { notes: count() } });
    const store = await filled(createStore({ ...options, projections: [totals] }));
    expect(Array.from(store.now().totals.scan(), Object.isFrozen)).toEqual([true, true]);
    const snapshot = (await filled(createStore(options))).snapshot();
    await store.restore(await readSnapshot(await snapshot.toBytes()), { projections: 'build' });
    expect(Array.from(store.now().totals.scan(), Object.isFrozen)).toEqual([true, true]);
  });
});

describe('rows are frozen that come from', () => {
  const snapshotOfNotes = async () => readSnapshot(await (await filled(createStore(options))).snapshot().toBytes());

  it('the option `snapshot`, with its newest batch', async () => {
    const store = createStore({ ...options, snapshot: await snapshotOfNotes() });
    expectFrozen(...store.now().notes.scan());
    expectFrozenUpdate(store.lastBatch());
  });

  it('a restore', async () => {
    const store = createStore(options);
    await store.restore(await snapshotOfNotes());
    expectFrozen(...store.now().notes.scan());
  });

  it.each([
    ['a log', false],
    ['a snapshot of a log', true],
  ])('%s, in a writer and in a read-only store', async (_, hasSnapshot) => {
    const log = fileLog({ dir: testFolder() });
    {
      await using earlier = await filled(await openStore({ ...options, log }));
      if (hasSnapshot) await earlier.saveSnapshot();
    }
    for (const readOnly of [false, true]) {
      await using store = await openStore({ ...options, log, readOnly: readOnly as false });
      expectFrozen(...store.now().notes.scan(), await readAt(store, 1, (db) => db.notes.get(1)));
      expectFrozenUpdate(store.lastBatch());
    }
  });

  it('another writer of a shared log', async () => {
    const medium = new BlockMedium();
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'notes', writers: 'many' });
    await using store = await openStore({ ...options, log, retain: 'all' });
    await using other = await openStore({ ...options, log, retain: 'all' });
    await filled(other);
    await expect.poll(() => store.head).toBe(2);
    expectFrozen(...store.now().notes.scan());
  });

  it('the batches that a replica applies', async () => {
    const source = await filled(createStore(options));
    const replica = openReplica(options);
    for (const offset of [1, 2]) replica.apply(structuredClone(source.batch(offset)));
    expectFrozen(...replica.store.now().notes.scan());
  });

  it('the checkpoints and encoded batches of the past', async () => {
    const store = await filled(
      createStore({ ...options, keep: 'all', history: { batches: 0, checkpointEvery: 1000 } }),
    );
    // The newest four segments are not encoded.
    while (store.head <= 5 * SEGMENT_BATCHES) {
      store.transact((tx) => tx.notes.put(note(2, `after ${store.head}`)));
      if (store.head % SEGMENT_BATCHES === 0) await idle();
    }
    expect(store.batch(2).changes[0]!.before).not.toBe(store.batch(2).changes[0]!.before);
    expectFrozenUpdate(store.batch(2));
    expectFrozen(await readAt(store, SEGMENT_BATCHES, (db) => db.notes.get(2)));
    using past = store.asOf(2 * SEGMENT_BATCHES);
    expectFrozen(...past.notes.scan());
  });

  it('an erasure', async () => {
    const store = await filled(createStore(options));
    await store.erase({ table: 'notes', key: 1 }, { fields: { tags: [{ name: 'erased' }] } });
    expectFrozen(store.now().notes.get(1), await readAt(store, 1, (db) => db.notes.get(1)));
    expectFrozenUpdate(store.batch(2));
  });

  it('a fork, and its merge', async () => {
    const store = await filled(createStore(options));
    using fork = await store.fork({ at: 2 });
    expectFrozen(fork.transact((tx) => tx.notes.insert(note(3))).result, ...fork.now().notes.scan());
    await store.merge(fork);
    expectFrozen(store.now().notes.get(3));
  });

  it('a tenant that is opened again', async () => {
    await using stores = await openStores({ ...options, logs: fileLogs({ dir: testFolder() }), openMax: 1 });
    for (const name of ['a', 'b'])
      await stores.use(name, async (store) => void (await filled(store)), { create: true });
    expectFrozen(await stores.use('a', (store) => store.read((db) => db.notes.get(1))));
  });
});

describe('a command', () => {
  const commands = { put: commandOn(tables)(Note, (tx, row) => void tx.notes.put(row)) };

  it('of a state machine stores frozen rows', () => {
    const fsm = createFsm({ ...options, commands });
    fsm.apply({ index: 1, term: 1, data: fsm.encode('put', note(1)) });
    expectFrozen(fsm.store.now().notes.get(1));
  });

  it('stores frozen rows on a node', async () => {
    const cluster = localCluster();
    await using node = await openNode({ ...options, commands, consensus: cluster.member('n1') });
    await node.run('put', note(1));
    expectFrozen(node.store.now().notes.get(1));
  });
});
