import * as t from 'io-ts';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { openStore, table } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { OrderedTree } from '../../../../src/engine/indexes/tree/ordered-tree.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

const Task = t.strict({ id: t.string, status: t.string });
const tables = { tasks: table(Task, { primaryKey: 'id', indexes: { byStatus: ['status'] } }) };
const ROWS = 5000;

/** A folder with a snapshot of `ROWS` rows, all with the status `open`. */
async function savedFolder(): Promise<string> {
  const dir = testFolder();
  await using store = await openStore({ tables, log: fileLog({ dir, fsync: 'never' }) });
  await store.transact((tx) => {
    for (let i = 0; i < ROWS; i++) tx.tasks.insert({ id: `t${i}`, status: 'open' });
  });
  await store.saveSnapshot();
  return dir;
}

afterEach(() => void vi.restoreAllMocks());

describe('the indexes of a store that was opened from a snapshot', () => {
  it('are built in the background', async () => {
    const dir = await savedFolder();
    const catchUp = vi.spyOn(OrderedTree.prototype, 'catchUp');
    await using store = await openStore({ tables, log: fileLog({ dir }) });
    const trees = () => new Set(catchUp.mock.contexts as OrderedTree[]);
    await expect.poll(() => [...trees()].map(({ isBehind }) => isBehind)).toEqual([false, false]);
    expect(store.now().tasks.count('byStatus', { prefix: ['open'] })).toBe(ROWS);
  });

  it.each([
    { name: 'few', values: 7 },
    { name: 'many', values: ROWS },
  ])('are complete and in order if their keys have $name values, and some rows none', async ({ values }) => {
    const Item = t.intersection([t.strict({ id: t.string, n: t.number }), t.partial({ label: t.string })]);
    const indexes = { byN: ['n'], byLabel: { on: ['label', 'n'], sparse: true } } as const;
    const all = { items: table(Item, { primaryKey: 'id', indexes }) };
    const dir = testFolder();
    const store = await openStore({ tables: all, log: fileLog({ dir, fsync: 'never' }) });
    await store.transact((tx) => {
      for (let i = 0; i < 2 * ROWS; i++) {
        const n = (i * 7919) % values;
        tx.items.insert({ id: `t${i}`, n, ...(i % 2 === 0 && { label: `l${n % 3}` }) });
      }
    });
    await store.saveSnapshot();
    await store.close();
    vi.spyOn(OrderedTree.prototype, 'catchUp').mockReturnValue(undefined);
    await using again = await openStore({ tables: all, log: fileLog({ dir }) });
    const { items } = again.now();
    const rows = [...items.scan()];
    const byN = rows.toSorted((a, b) => a.n - b.n);
    expect([...items.scan('byN')]).toEqual(byN);
    const labelled = byN.filter(({ label }) => label !== undefined);
    const byLabel = labelled.toSorted((a, b) => (a.label! < b.label! ? -1 : a.label! > b.label! ? 1 : 0));
    expect([...items.scan('byLabel')]).toEqual(byLabel);
    again.check();
  });

  it('stop being built in the background when the store is closed', async () => {
    const dir = await savedFolder();
    const catchUp = vi.spyOn(OrderedTree.prototype, 'catchUp').mockReturnValue(undefined);
    const store = await openStore({ tables, log: fileLog({ dir }) });
    await expect.poll(() => catchUp.mock.calls.length).toBeGreaterThan(0);
    await store.close();
    const { length } = catchUp.mock.calls;
    await new Promise((resolve) => setTimeout(resolve, 20));
    expect(catchUp).toHaveBeenCalledTimes(length);
  });

  it('show writes made before the first query, and the state before them', async () => {
    const dir = await savedFolder();
    vi.spyOn(OrderedTree.prototype, 'catchUp').mockReturnValue(undefined);
    await using store = await openStore({ tables, log: fileLog({ dir }) });
    using before = store.now();
    await store.transact((tx) => {
      tx.tasks.update('t1', { status: 'done' });
      tx.tasks.delete('t2');
      tx.tasks.insert({ id: 't2', status: 'done' });
    });
    const idsOf = (db: typeof before, status: string) =>
      [...db.tasks.scan('byStatus', { prefix: [status] })].map(({ id }) => id);
    expect(idsOf(store.now(), 'done')).toEqual(['t1', 't2']);
    expect(idsOf(store.now(), 'open')).toHaveLength(ROWS - 2);
    expect(idsOf(before, 'done')).toEqual([]);
    expect(idsOf(before, 'open')).toHaveLength(ROWS);
  });
});
