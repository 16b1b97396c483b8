import * as t from 'io-ts';
import { openStore, table } from 'memoir';
import { count, groupBy } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';
import { beforeEach, expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir, valuesIn } from './support/memoir.js';

const orders = table(t.strict({ id: t.number, customer: t.string }), { primaryKey: 'id' });
const notes = table(t.strict({ id: t.number }), { primaryKey: 'id' });
const countAs = <N extends string>(name: N) =>
  groupBy({ name, of: { orders }, by: 'customer', measures: { n: count() } });

let dir: string;

/** Two orders, the builds of `counts` and `totals` by a release that also adds `notes`, and a note. */
beforeEach(async () => {
  dir = testFolder();
  const log = fileLog({ dir, fsync: 'never' });
  const older = await openStore({ tables: { orders }, log });
  for (const id of [1, 2]) await older.transact((tx) => tx.orders.insert({ id, customer: 'ada' }));
  await older.close();
  await using store = await openStore({
    tables: { orders, notes },
    projections: [countAs('counts'), countAs('totals')],
    log,
  });
  await store.transact((tx) => tx.notes.insert({ id: 1 }));
});

it.each([
  ['rows', 'totals', '--at', '1'],
  ['rows', 'totals', '--at', '3'],
  ['export', 'totals', '--at', '2'],
  ['sql', 'select id from orders where customer in (select customer from totals)', '--at', '2'],
  ['diff', '1', '--table', 'totals'],
])('refuses %s %s %s %s before the projection was built', async (command, ...args) => {
  const refusal = { code: 1, out: '', err: expect.stringContaining('projection totals: read it at offset 4 or later') };
  expect(await memoir(command, dir, ...args)).toEqual(refusal);
});

it('shows a built projection, and warns when a table added with it is read at an earlier offset', async () => {
  expect(valuesIn(await memoir('rows', dir, 'counts', '--at', '3', '--json'))).toEqual([{ customer: 'ada', n: 2 }]);
  // The log does not say whether it is a second table of a projection.
  const inDoubt = { code: 0, out: '', err: expect.stringContaining('give --definitions') };
  expect(await memoir('rows', dir, 'notes', '--at', '1', '--json')).toEqual(inDoubt);
});

it('leaves a new projection out of a diff of all tables, and says so', async () => {
  const ended = await memoir('diff', dir, '1', '--json');
  expect(valuesIn(ended).map((change) => change['table'])).toEqual(['orders', 'notes']);
  expect(ended.err).toContain('skipped the table totals, since batch 4 has built the projection totals');
});
