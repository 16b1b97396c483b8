import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { createStore, openStore, projection, readSnapshot, table } from '../../../../src/entries/index.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';

allowWarnings('QuotaNearlyReached', 'QuotaReached');

const Note = t.strict({ id: t.string, text: t.string });
/** 8 for the row, 8 for each name, 2 + length for each string: 28 bytes and the text. */
const row = (id: string, text = '') => ({ id, text });
const notes = table(Note, { primaryKey: 'id', limits: { rows: 3, bytes: 100 } });

describe('the limits of a table', () => {
  it('refuse a transaction before it is committed, and report current and requested usage', () => {
    const store = createStore({ tables: { notes } });
    store.transact((tx) => {
      for (const id of ['a', 'b', 'c', 'd']) tx.notes.insert(row(id));
      tx.notes.delete('d');
    });
    const error = errorOf(() =>
      store.transact((tx) => {
        tx.notes.insert(row('d'));
        tx.notes.insert(row('e'));
      }),
    );
    expect(error).toMatchObject({
      code: 'BatchTooLarge',
      reason: 'QuotaExceeded',
      table: 'notes',
      limit: 3,
      actual: 3,
      requested: 2,
      message: 'notes has 3 rows, the transaction adds 2, and limits.rows is 3: delete rows first, or raise the limit',
    });
    expect(store.stats().limits).toEqual([
      { table: 'notes', unit: 'rows', limit: 3, actual: 3 },
      { table: 'notes', unit: 'bytes', limit: 100, actual: 87 },
    ]);
    expect(errorOf(() => store.transact((tx) => tx.notes.update('a', { text: 'x'.repeat(14) })))).toMatchObject({
      limit: 100,
      actual: 87,
      requested: 14,
    });
    store.transact((tx) => tx.notes.update('a', { text: 'x'.repeat(13) }));
    expect(store.with((tx) => tx.notes.put(row('f'))).violations).toMatchObject([{ reason: 'QuotaExceeded' }]);
  });

  it('let a table shrink that is already larger', async () => {
    const large = createStore({ tables: { notes: table(Note, { primaryKey: 'id' }) } });
    large.transact((tx) => {
      for (const id of ['a', 'b', 'c', 'd', 'e']) tx.notes.insert(row(id));
    });
    const snapshot = await readSnapshot(await large.snapshot().toBytes());
    const store = createStore({ tables: { notes }, snapshot });
    expect(store.stats().limits.map(({ actual }) => actual)).toEqual([5, 145]);
    store.transact((tx) => tx.notes.delete('e'));
    expect(errorOf(() => store.transact((tx) => tx.notes.update('a', { text: 'x' }))).requested).toBe(1);
  });

  it.each([
    [3, 'limits: must be { rows, bytes }, got 3'],
    [{ row: 1 }, 'limits.row: is not a limit: use rows, bytes'],
    [{ rows: -1 }, 'limits.rows: must be a whole number from 0, got -1'],
    [{ bytes: 0.5 }, 'limits.bytes: must be a whole number from 0, got 0.5'],
  ])('must be counts: %j', (limits, message) => {
    expect(errorOf(() => table(Note, { primaryKey: 'id', limits: limits as {} })).message).toBe(message);
    expect(errorOf(() => createStore({ tables: { notes }, limits: limits as {} })).message).toBe(message);
  });
});

describe('the limits of a store', () => {
  it('count all tables, also those of projections and added ones', () => {
    const copies = projection({
      name: 'copies',
      sources: { notes },
      tables: { copies: table(Note, { primaryKey: 'id' }) },
      on: { changes: { notes: (tx, { after }) => void (after && tx.copies.put(after)) } },
    });
    const store = createStore({ tables: { notes }, projections: [copies], limits: { rows: 3, bytes: 1000 } });
    store.transact((tx) => tx.notes.insert(row('a')));
    const error = errorOf(() => store.transact((tx) => tx.notes.insert(row('b'))));
    expect(error).toMatchObject({ limit: 3, actual: 2, requested: 2 });
    expect(error.message).toContain('the store has 2 rows');
    const wider = store.addTable('more', table(Note, { primaryKey: 'id', limits: { rows: 0 } }));
    expect(errorOf(() => wider.transact((tx) => tx.more.insert(row('a')))).table).toBe('more');
    expect(wider.stats().limits.map(({ actual }) => actual)).toEqual([2, 58, 1, 29, 0]);
  });

  it('include pending batches, and are the same after reopening', async () => {
    const medium = new MemoryMedium();
    const open = () => openStore({ tables: { notes }, limits: { bytes: 100 }, log: medium.plan() });
    const store = await open();
    const writing = store.transact((tx) => tx.notes.insert(row('a', '€😀')));
    expect(store.stats().limits[0]).toEqual({ table: undefined, unit: 'bytes', limit: 100, actual: 32 });
    await writing;
    await store.close();
    const again = await open();
    expect(again.stats().limits[0]?.actual).toBe(32);
    await again.close();
  });

  it('reject the same commands on every node of a state machine, also on one that was restored', async () => {
    const command = commandOn({ notes });
    const create = () =>
      createFsm({ tables: { notes }, commands: { add: command(Note, (tx, note) => void tx.notes.put(note)) } });
    const [first, second] = [create(), create()];
    const apply = (fsm: typeof first, index: number) =>
      fsm.apply({ index, term: 1, data: fsm.encode('add', row(`n${index}`, 'abc'), { at: index }) });
    apply(first, 1);
    const snapshot = first.snapshot();
    const chunks: Uint8Array[] = [];
    for await (const chunk of snapshot.persist()) chunks.push(chunk.slice());
    snapshot.release();
    await second.restore(Uint8Array.from(chunks.flatMap((chunk) => [...chunk])));
    for (const index of [2, 3, 4, 5]) expect(apply(second, index)).toEqual(apply(first, index));
    expect(apply(first, 6)).toMatchObject({ status: 'rejected', code: 'BatchTooLarge' });
    apply(second, 6);
    expect(second.stateHash()).toBe(first.stateHash());
    expect(second.store.stats().limits).toEqual(first.store.stats().limits);
  });
});
