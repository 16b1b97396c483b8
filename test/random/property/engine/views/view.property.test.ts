/**
 * Runs random transactions on few rows, some of which are rolled back. After each one, all open views and one random
 * past state are read completely and compared with copies of the rows at their offsets. Scans of open views continue by
 * one row after each transaction; scans in a transaction continue while it writes.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, table, type View } from '../../../../../src/entries/index.js';
import { runs } from '../../../../support/setup/runs.js';

const Item = t.strict({ id: t.string, rank: t.number, name: t.string, tags: t.array(t.string) });
type Item = t.TypeOf<typeof Item>;
const tables = {
  items: table(Item, {
    primaryKey: 'id',
    indexes: { byRank: ['rank'], byName: ['name', 'rank'], byTag: { each: 'tags' } },
  }),
};
type Db = View<typeof tables>;
type Model = ReadonlyMap<string, Item>;

const id = fc.integer({ min: 0, max: 12 }).map((n) => `item-number-${n}`);
const item: fc.Arbitrary<Item> = fc.record({
  id,
  rank: fc.integer({ min: -3, max: 9 }),
  name: fc.constantFrom('', 'a', 'a long common prefix 1', 'a long common prefix 2', 'é'),
  tags: fc.subarray(['x', 'y', 'z']),
});
const statement = fc.oneof(
  { weight: 4, arbitrary: fc.record({ put: item }) },
  { weight: 2, arbitrary: fc.record({ remove: id }) },
  { weight: 1, arbitrary: fc.record({ removeRank: fc.integer({ min: -3, max: 9 }) }) },
  { weight: 1, arbitrary: fc.constant({ scan: true }) },
);
const step = fc.record({
  statements: fc.array(statement, { maxLength: 6 }),
  abort: fc.boolean(),
  openView: fc.boolean(),
  closeView: fc.nat(9),
  readOffset: fc.nat(99),
});

const byRank = (a: Item, b: Item): number => a.rank - b.rank || (a.id < b.id ? -1 : 1);
const ranked = (model: Model): readonly Item[] => [...model.values()].sort(byRank);

function expectRows(db: Db, model: Model): void {
  const expected = ranked(model);
  expect([...db.items.scan('byRank')]).toEqual(expected);
  expect([...db.items.scan('byRank', { reverse: true })]).toEqual(expected.toReversed());
  expect([...db.items.scan('byRank', { gt: [0], lte: [5] })]).toEqual(
    expected.filter(({ rank }) => rank > 0 && rank <= 5),
  );
  expect(db.items.size).toBe(model.size);
  const named = expected.filter(({ name }) => name.startsWith('a long'));
  expect(db.items.count('byName', { startsWith: ['a long'] })).toBe(named.length);
  for (const tag of ['x', 'y', 'z']) {
    const tagged = expected.filter(({ tags }) => tags.includes(tag)).map((row) => row.id);
    expect([...db.items.scan('byTag', { prefix: [tag] })].map((row) => row.id).sort()).toEqual(tagged.sort());
  }
  for (const row of expected) expect(db.items.get(row.id)).toEqual(row);
}

it('open views and past states never change', async () => {
  const steps = fc.array(step, { minLength: 1, maxLength: 60, size: 'max' });
  const keep = fc.constantFrom('all' as const, { batches: 0 }, { batches: 3 }, { batches: 20 });
  await fc.assert(
    fc.property(steps, keep, (all, retention) => {
      const store = createStore({ tables, keep: retention });
      const states: Model[] = [new Map()];
      const views: { db: Db; state: Model; scan: Iterator<Item>; scanned: Item[] }[] = [];
      for (const { statements, abort, openView, closeView, readOffset } of all) {
        const next = new Map(states.at(-1));
        const run = (): void => {
          store.transact((tx) => {
            const scans: { rows: Iterator<Item>; expected: readonly Item[]; at: number }[] = [];
            for (const one of statements) {
              if ('put' in one) next.set(one.put.id, tx.items.put(one.put));
              else if ('remove' in one) expect(tx.items.delete(one.remove)).toBe(next.delete(one.remove));
              else if ('removeRank' in one) {
                tx.items.deleteRange('byRank', { prefix: [one.removeRank] });
                for (const [key, { rank }] of next) if (rank === one.removeRank) next.delete(key);
              } else scans.push({ rows: tx.items.scan('byRank')[Symbol.iterator](), expected: ranked(next), at: 0 });
              for (const scan of scans) expect(scan.rows.next().value).toEqual(scan.expected[scan.at++]);
            }
            if (abort) throw new RangeError('abort');
          });
        };
        if (abort) expect(run).toThrow(RangeError);
        else run();
        if (!abort && store.head === states.length) states.push(next);
        expect(store.head).toBe(states.length - 1);
        if (openView) {
          const db = store.asOf(store.head);
          views.push({ db, state: states.at(-1)!, scan: db.items.scan('byRank')[Symbol.iterator](), scanned: [] });
        }
        if (views.length > closeView) views.splice(closeView, 1)[0]!.db.close();
        for (const { db, state, scan, scanned } of views) {
          expectRows(db, state);
          const row = scan.next();
          if (row.done !== true) scanned.push(row.value);
          expect(scanned).toEqual(ranked(state).slice(0, scanned.length));
        }
        const offset = Math.max(store.retainedFrom - 1, readOffset % (store.head + 1));
        const db = store.asOf(offset);
        expectRows(db, states[offset]!);
        db.close();
        store.check();
      }
    }),
    { numRuns: runs(30) },
  );
});
