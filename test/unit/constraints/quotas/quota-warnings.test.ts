import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, table, type MemoirError } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

/** A row counts as 24 bytes. */
const Item = t.strict({ id: t.number });
const unlimited = () => table(Item, { primaryKey: 'id' });

function storeWith(ofStore: { rows?: number }, ofNotes: { rows?: number; bytes?: number } = {}) {
  const warnings: MemoirError[] = [];
  const tables = { notes: table(Item, { primaryKey: 'id', limits: ofNotes }), tags: unlimited(), empty: unlimited() };
  const store = createStore({ tables, limits: ofStore, onError: (error) => warnings.push(error as MemoirError) });
  let id = 0;
  const add = (name: 'notes' | 'tags', count: number) =>
    store.transact((tx) => {
      for (let i = 0; i < count; i++) tx[name].insert({ id: id++ });
    });
  return { store, warnings, add };
}

it('warns once at 80 % of a limit and once at the limit, with the largest tables', () => {
  const { store, warnings, add } = storeWith({ rows: 10 });
  add('tags', 7);
  expect(warnings).toEqual([]);
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < 3; i++) add('notes', 1);
    expect(errorOf(() => add('notes', 1)).message).not.toContain('tags');
    store.transact((tx) => tx.notes.deleteRange());
  }
  expect(warnings).toMatchObject([
    { reason: 'QuotaNearlyReached', isWarning: true, path: 'limits.rows', limit: 10, actual: 8 },
    { reason: 'QuotaReached', isWarning: true, actual: 10 },
  ]);
  expect(warnings[0]!.message).toContain(
    'the store has 8 rows (largest tables: tags 7, notes 1), and limits.rows is 10',
  );
});

it('warns of each limit of a table separately', () => {
  const { warnings, add } = storeWith({}, { rows: 5, bytes: 110 });
  add('notes', 4);
  expect(warnings).toMatchObject([
    { table: 'notes', path: 'limits.rows', actual: 4 },
    { table: 'notes', path: 'limits.bytes', actual: 96 },
  ]);
});

it('reports a refusal, without counting its rows', async () => {
  const { warnings, add } = storeWith({ rows: 10 }, { rows: 5 });
  add('tags', 7);
  expect(errorOf(() => add('notes', 4)).reason).toBe('QuotaExceeded');
  await Promise.resolve();
  expect(warnings).toMatchObject([{ reason: 'QuotaReached', actual: 7 }]);
  expect(warnings[0]!.message).toMatch(/\(largest tables: tags 7\).*adds 4 was refused/);
});

it('does not warn of a dry run, or of a table that does not grow', () => {
  const { store, warnings, add } = storeWith({}, { rows: 0 });
  expect(store.with((tx) => tx.notes.insert({ id: 1 })).violations).toHaveLength(1);
  add('tags', 1);
  expect(warnings).toEqual([]);
});

it('reports a full table, even if an oversized transaction was refused while it was empty', () => {
  const { warnings, add } = storeWith({}, { rows: 5 });
  errorOf(() => add('notes', 6));
  add('notes', 5);
  expect(warnings).toMatchObject([
    { reason: 'QuotaReached', actual: 0 },
    { reason: 'QuotaReached', actual: 5 },
  ]);
});
