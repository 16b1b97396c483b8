import * as t from 'io-ts';
import { openStore, table } from 'memoir';
import { count, groupBy } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import type { ReadRestrictions } from '../../../../src/store/replication/restricted-reads.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';

const orders = table(t.strict({ id: t.number, customer: t.string }), { primaryKey: 'id' });
const prices = table(t.strict({ id: t.number }), { primaryKey: 'id' });
const totals = groupBy({ name: 'totals', of: { orders }, by: 'customer', measures: { n: count() } });
const definitions = { tables: { orders, prices }, projections: [totals] };

/** Three batches that change all tables, with a snapshot after the second. */
async function openRestricted(restrictions: ReadRestrictions) {
  const log = fileLog({ dir: testFolder(), fsync: 'never' });
  await using writer = await openStore({ ...definitions, log });
  for (const id of [1, 2, 3]) {
    await writer.transact((tx) => [tx.orders.insert({ id, customer: 'ada' }), tx.prices.insert({ id })]);
    if (id === 2) await writer.saveSnapshot();
  }
  return await openStore({ ...definitions, log: { ...log, ...restrictions }, readOnly: true });
}

it('loads only the named tables, and refuses the others', async () => {
  await using store = await openRestricted({ onlyTables: ['prices'] });
  expect(await Array.fromAsync([1, 2, 3], async (at) => (await store.asOf(at)).prices.size)).toEqual([1, 2, 3]);
  expect(store.stats().tables.orders.rows).toBe(0);
  for (const at of [1, 3])
    await expect(async () => (await store.asOf(at)).orders).rejects.toThrow('only the tables that it has loaded');
});

it('loads the input of a projection with it', async () => {
  await using store = await openRestricted({ onlyTables: ['totals'] });
  expect([(await store.asOf(1)).totals.get('ada')?.n, store.now().orders.size]).toEqual([1, 3]);
  expect(() => store.now().prices).toThrow('only the tables that it has loaded');
});

it('lets `checkTable` refuse reads of a table at certain offsets', async () => {
  const checkTable = (name: string, offset: number): void => {
    if (name === 'totals' && offset < 2) throw new Error('not built');
  };
  await using store = await openRestricted({ checkTable });
  await expect(async () => (await store.asOf(1)).totals).rejects.toThrow('not built');
  expect([(await store.asOf(2)).totals.size, (await store.asOf(1)).orders.size]).toEqual([1, 1]);
});
