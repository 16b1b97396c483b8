import * as t from 'io-ts';
import { openStore, projection, table, type Projection } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir, valuesIn } from './support/memoir.js';
import * as migrated from './support/migrated-store.js';
import { eraseAsAdvised } from '../../test/support/stores/erase-as-advised.js';

const DAY = 86_400_000;
const orders = table(t.strict({ id: t.number }), { primaryKey: 'id' });
const notes = table(t.strict({ id: t.number }), { primaryKey: 'id' });

/** Copies the orders from an id on, to a table with another name than its own. */
const copyFrom = (first: number) =>
  projection({
    name: 'stats',
    version: 1,
    sources: { orders },
    tables: { copies: table(t.strict({ id: t.number }), { primaryKey: 'id' }) },
    on: { changes: { orders: (tx, { after }) => void (after!.id >= first && tx.copies.put(after!)) } },
  });
const WITH = { projections: [copyFrom(0)] };

/** Each release adds two orders, a day apart. */
async function logOf(...releases: readonly { projections?: readonly Projection[]; more?: object }[]): Promise<string> {
  const dir = testFolder();
  let id = 0;
  for (const { projections = [], more } of releases) {
    const log = fileLog({ dir, fsync: 'never' });
    await using store = await openStore({ tables: { orders, ...more }, projections, log, clock: () => id * DAY });
    for (let i = 0; i < 2; i++) {
      id++;
      await store.transact((tx) => tx.orders.insert({ id }));
    }
  }
  return dir;
}

const refusal = (text: string) => ({ code: 1, out: '', err: expect.stringContaining(text) });

it('refuses a projection diff that starts or ends during a rollback, but not one that spans it', async () => {
  const dir = await logOf(WITH, {}, WITH);
  expect(await memoir('diff', dir, '1', '4', '--table', 'copies')).toEqual(refusal('at offset 5 or later'));
  expect(await memoir('diff', dir, '3', '--table', 'copies')).toEqual(refusal('at offset 5 or later'));
  expect(valuesIn(await memoir('diff', dir, '2', '5', '--table', 'copies', '--json'))).toHaveLength(2);
});

it('refuses a history that covers a rollback in which its projection had no rows', async () => {
  const dir = await logOf(WITH, {}, WITH);
  expect(await memoir('history', dir, 'copies', '3')).toEqual(refusal('at offset 5 or later'));
  expect(await memoir('history', dir, 'copies', '3', '--from', '6')).toMatchObject({ code: 0 });
  expect(await memoir('history', dir, 'orders', '3')).toMatchObject({ code: 0, err: '' });
});

it('`sql --every` skips the times before a projection was built, and those during a rollback', async () => {
  const dir = await logOf({}, WITH, {}, WITH);
  const ended = await memoir('sql', dir, 'select count(*) as n from copies', '--every', '1d', '--to', '10', '--json');
  expect(valuesIn(ended).map((point) => point['n'])).toEqual([2, 3, 4, 6, 7, 8]);
  expect(ended.err.match(/skipped moments/g)).toHaveLength(2);
});

it('refuses past reads of a projection that a rollback left stale, and warns for current reads', async () => {
  const dir = await logOf(WITH, {});
  expect(await memoir('rows', dir, 'copies', '--at', '3')).toEqual(refusal('not up to date at offset 3'));
  const present = await memoir('rows', dir, 'copies', '--json');
  expect(valuesIn(present)).toHaveLength(2);
  expect(present.err).toContain('not up to date at offset 4');
  expect(await memoir('rows', dir, 'copies', '--at', '2')).toMatchObject({ code: 0, err: '' });
});

it("refuses reads before a projection's empty build, but only warns if another table was added too", async () => {
  const projections = [copyFrom(3)];
  expect(await memoir('rows', await logOf({}, { projections }), 'copies', '--at', '1')).toEqual(refusal('offset 3 or'));
  const ended = await memoir('rows', await logOf({}, { projections, more: { notes } }), 'copies', '--at', '1');
  expect(ended).toMatchObject({ code: 0, err: expect.stringContaining('may not be up to date') });
});

it("warns when a projection's empty second table is read at an offset before the build", async () => {
  const tables = { totals: table(t.strict({ id: t.number }), { primaryKey: 'id' }), notes };
  const on = { changes: { orders: () => undefined } };
  const totals = projection({ name: 'totals', version: 1, sources: { orders }, tables, on });
  const ended = await memoir('rows', await logOf({}, { projections: [totals] }), 'notes', '--at', '1');
  expect(ended).toMatchObject({ code: 0, err: expect.stringContaining('may not be up to date') });
});

it('refuses a projection diff that starts before its source table was migrated', async () => {
  const dir = testFolder();
  const { tables, projections, migrate, modulePath } = migrated;
  for (const [id, more] of [{}, { migrate }].entries()) {
    await using store = await openStore({ tables, projections, ...more, log: fileLog({ dir, fsync: 'never' }) });
    await store.transact((tx) => tx.orders.insert({ id, customer: 'ada', price: 5 }));
  }
  const diff = (...args: string[]) => memoir('diff', dir, ...args, '--json', '--definitions', modulePath);
  expect(await diff('1', '--table', 'totals')).toEqual(
    refusal('a later release has changed the input or the definition'),
  );
  expect(valuesIn(await diff('1')).map((change) => change['table'])).toEqual(['orders']);
  expect(valuesIn(await diff('2', '--table', 'totals'))).toMatchObject([{ after: { price: 505 } }]);
});

it('refuses the states from which an erasure has taken rows, also without the definitions', async () => {
  const dir = testFolder();
  const { tables, projections, projectionPast } = migrated;
  await using store = await openStore({ tables, projections, projectionPast, log: fileLog({ dir, fsync: 'never' }) });
  for (const id of [1, 2]) await store.transact((tx) => tx.orders.insert({ id, customer: 'lovelace', price: 5 }));
  await eraseAsAdvised(store, { table: 'orders', key: 1 });
  await expect(async () => (await store.asOf(2)).totals).rejects.toThrow('incomplete');
  expect(await memoir('rows', dir, 'totals', '--at', '2')).toEqual(refusal('read it at offset 3 or later'));
  expect(await memoir('rows', dir, 'orders', '--at', '2')).toMatchObject({ code: 0, err: '' });
  expect(await memoir('rows', dir, 'totals')).toMatchObject({ code: 0, err: '' });
});

it('refuses a history from which an erasure has removed a version, also without the definitions', async () => {
  const dir = testFolder();
  const { tables, projections } = migrated;
  await using store = await openStore({ tables, projections, log: fileLog({ dir, fsync: 'never' }) });
  for (const id of [1, 2]) await store.transact((tx) => tx.orders.insert({ id, customer: 'lovelace', price: 5 }));
  await eraseAsAdvised(store, { table: 'orders', key: 2 });
  const history = await memoir('history', dir, 'totals', 'lovelace', '--json');
  expect(history).toEqual(refusal('an erasure has removed versions'));
  expect(await memoir('diff', dir, '1', '2', '--table', 'totals')).toEqual(refusal('read it at offset 3 or later'));
});
