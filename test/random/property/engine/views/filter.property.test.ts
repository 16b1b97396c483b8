/**
 * Compares filtered scans with Array.filter, and the counts of `explain` with unfiltered scans: for random rows and
 * ranges, in all states of the store.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, MemoirError, table } from '../../../../../src/entries/index.js';
import { runs } from '../../../../support/setup/runs.js';

const Item = t.strict({ id: t.string, rank: t.number, name: t.string });
type Item = t.TypeOf<typeof Item>;
const items = table(Item, { primaryKey: 'id', indexes: { byRank: ['rank', 'name'] } });

const item: fc.Arbitrary<Item> = fc.record({
  id: fc.integer({ min: 0, max: 300 }).map((n) => `i${n}`),
  rank: fc.integer({ min: 0, max: 5 }),
  name: fc.constantFrom('', 'a', 'ab', 'abc', 'b'),
});
const bound = fc.oneof(
  fc.tuple(fc.integer({ min: -1, max: 6 })),
  fc.tuple(fc.integer({ min: -1, max: 6 }), fc.constantFrom('', 'a', 'abb', 'c')),
);
const range = fc.record(
  { gte: bound, lt: bound, reverse: fc.boolean(), limit: fc.nat(9) },
  { requiredKeys: ['reverse'] },
);
const filter = fc.integer({ min: 1, max: 40 }).map((n) => (row: Item) => Number(row.id.slice(1)) % n === 0);

/** The filtered rows; undefined if the filter rejects more than `rejectedMax` consecutive rows. */
function filtered(rows: readonly Item[], test: (row: Item) => boolean, limit: number, rejectedMax: number) {
  const accepted: Item[] = [];
  let rejected = 0;
  for (const row of rows) {
    if (accepted.length === limit) break;
    rejected = test(row) ? 0 : rejected + 1;
    if (rejected > rejectedMax) return undefined;
    if (rejected === 0) accepted.push(row);
  }
  return accepted;
}

it('a filtered scan equals Array.filter, and explain counts the entries of a scan', async () => {
  const all = fc.array(fc.tuple(fc.array(item, { maxLength: 150, size: 'max' }), range, filter), { maxLength: 8 });
  await fc.assert(
    fc.property(all, fc.nat(60), (steps, filterRows) => {
      const store = createStore({ tables: { items }, strict: { filterRows } });
      for (const [rows, query, test] of steps) {
        store.transact((tx) => {
          for (const row of rows) tx.items.put(row);
          tx.items.deleteRange('byRank', { ...query, limit: 20 });
          expect(tx.items.explain('byRank', query)).toMatchObject({ exact: true, past: 0 });
        });
        for (let offset = 0; offset <= store.head; offset++) {
          using db = store.asOf(offset);
          const { limit = Infinity, ...bounds } = query;
          const scanned = [...db.items.scan('byRank', bounds)];
          const plan = db.items.explain('byRank', query);
          expect(JSON.parse(JSON.stringify(plan))).toStrictEqual(plan);
          expect(plan.entries + plan.past).toBeGreaterThanOrEqual(scanned.length);
          if (plan.exact) expect(plan.entries).toBe(scanned.length);
          if (offset === store.head) expect(plan).toMatchObject({ entries: scanned.length, past: 0 });
          expect(plan.tableRows).toBe(db.items.size);
          expect(plan.rowsMax).toBeGreaterThanOrEqual(db.items.count('byRank', query));
          const expected = filtered(scanned, test, limit, filterRows);
          const scan = () => [...db.items.scan('byRank', { ...query, filter: test })];
          if (expected === undefined) expect(scan).toThrow(MemoirError);
          else expect(scan()).toEqual(expected);
        }
      }
    }),
    { numRuns: runs(40) },
  );
});
