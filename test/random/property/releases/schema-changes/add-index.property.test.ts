/**
 * Runs the same random transactions on two stores, some of which are rolled back. One store has all indexes from the
 * start. The other adds them at random, in slices of a few rows, while transactions run, and drops some again.
 * Afterwards both must return the same rows at every offset.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';

import { createStore, MemoirError, table } from '../../../../../src/entries/index.js';
import { runs } from '../../../../support/setup/runs.js';
import { SHORT_SLICES, pauseBetweenSlices, runNextSlices } from '../../../../support/async/time-slices.js';

const Item = t.intersection([
  t.strict({ id: t.Int, rank: t.number, tags: t.array(t.string) }),
  t.partial({ name: t.string }),
]);
type Item = t.TypeOf<typeof Item>;
const indexes = {
  byRank: ['rank'],
  byTag: { each: 'tags' },
  byName: { on: ['name'], sparse: true },
  high: { on: ['rank'], where: (row: Item) => row.rank > 2 },
  computed: {
    by: (row: Item) => (row.rank % 2 === 0 ? ([row.tags.length, row.rank] as const) : undefined),
    sparse: true,
  },
} as const;
/** An item as it is written. */
type Input = typeof item extends fc.Arbitrary<infer I> ? I : never;
type Name = keyof typeof indexes;
const names = Object.keys(indexes) as Name[];
const indexed = table(Item, { primaryKey: 'id', indexes });
const plain = table(Item, { primaryKey: 'id' });

/** A view and a store without the types of their indexes, which change at run time. */
interface Db {
  readonly items: { scan(index: string, range?: object): Iterable<Item> };
}
interface Changing {
  addIndex(table: string, name: string, spec: unknown, options: object): Promise<unknown>;
  dropIndex(table: string, name: string): unknown;
}

const item = fc.record(
  {
    id: fc.integer({ min: 0, max: 60 }),
    rank: fc.integer({ min: 0, max: 5 }),
    tags: fc.subarray(['x', 'y', 'z']),
    name: fc.constantFrom('', 'a', 'a long common prefix 1', 'a long common prefix 2'),
  },
  { requiredKeys: ['id', 'rank', 'tags'] },
);
const statement = fc.oneof(
  { weight: 5, arbitrary: fc.record({ put: item }) },
  { weight: 2, arbitrary: fc.record({ remove: fc.integer({ min: 0, max: 60 }) }) },
);
const step = fc.record({
  statements: fc.array(statement, { maxLength: 12 }),
  abort: fc.boolean(),
  turns: fc.nat(2),
  add: fc.option(fc.constantFrom(...names), { freq: 2 }),
  drop: fc.option(fc.constantFrom(...names), { freq: 6 }),
});
type Step = typeof step extends fc.Arbitrary<infer S> ? S : never;

beforeEach(pauseBetweenSlices);
afterEach(() => vi.restoreAllMocks());

/** Runs the same transaction on several stores. */
function write(
  stores: readonly {
    transact(body: (tx: { items: { put(row: Input): unknown; delete(id: number): boolean } }) => void): unknown;
  }[],
  { statements, abort }: Step,
): void {
  for (const store of stores) {
    const run = (): unknown =>
      store.transact((tx) => {
        for (const one of statements) {
          if ('put' in one) tx.items.put(one.put);
          else tx.items.delete(one.remove);
        }
        if (abort) throw new RangeError('abort');
      });
    if (abort) expect(run).toThrow(RangeError);
    else run();
  }
}

const ranges = [{}, { reverse: true }, { limit: 3 }, { gte: [2] }, { startsWith: ['a l'] }];

it('an index that is added to a store in use equals one that was there from the start', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 1, maxLength: 25, size: 'max' }), async (steps) => {
      const model = createStore({ tables: { items: indexed }, keep: 'all' });
      const store = createStore({ tables: { items: plain }, keep: 'all' });
      const changing = store as unknown as Changing;
      /** The offset from which on each index exists. */
      const addedAt = new Map<Name, number>();
      const building = new Set<Name>();
      for (const one of steps) {
        const { add, drop } = one;
        if (add !== null && !addedAt.has(add) && !building.has(add)) {
          building.add(add);
          const onAdded = (): void => {
            building.delete(add);
            addedAt.set(add, store.head);
          };
          void changing.addIndex('items', add, indexes[add], SHORT_SLICES).then(onAdded);
        }
        if (drop !== null && addedAt.delete(drop)) changing.dropIndex('items', drop);
        write([model, store], one);
        store.check();
        for (let i = 0; i < one.turns; i++) await runNextSlices();
      }
      while (building.size > 0) await runNextSlices();
      write([model, store], { ...steps[0]!, abort: false });
      store.check();
      for (let offset = 0; offset <= store.head; offset++) {
        const db = store.asOf(offset) as unknown as Db;
        const expected = model.asOf(offset) as unknown as Db;
        for (const [name, from] of addedAt) {
          for (const range of ranges) {
            if (offset < from) expect(() => db.items.scan(name, range)).toThrow(MemoirError);
            else expect([...db.items.scan(name, range)]).toEqual([...expected.items.scan(name, range)]);
          }
        }
      }
      expect(store.stats().builds).toEqual([]);
    }),
    { numRuns: runs(40) },
  );
});

/** Ranks that are rarely equal. */
const itemWithRank = fc.record({
  id: fc.integer({ min: 0, max: 45 }),
  rank: fc.integer({ min: 0, max: 90 }),
  tags: fc.constant([] as string[]),
});

it('a unique index can be added if no two rows have the same key, and is rejected otherwise', async () => {
  const hasEqualRanks = (rows: Iterable<Item>): boolean => {
    const ranks = Array.from(rows, ({ rank }) => rank);
    return new Set(ranks).size < ranks.length;
  };
  const rareConflicts = fc.array(
    fc.record({
      statements: fc.array(
        fc.oneof(
          { weight: 3, arbitrary: fc.record({ put: itemWithRank }) },
          { weight: 2, arbitrary: fc.record({ remove: fc.integer({ min: 0, max: 45 }) }) },
        ),
        { maxLength: 3 },
      ),
      abort: fc.boolean(),
      turns: fc.nat(2),
      add: fc.constant(null),
      drop: fc.constant(null),
    }),
    { maxLength: 30 },
  );
  let outcomes = 0;
  await fc.assert(
    fc.property(rareConflicts, async (steps) => {
      const store = createStore({ tables: { items: plain } });
      store.transact((tx) => {
        for (let id = 0; id < 40; id++) tx.items.insert({ id, rank: id, tags: [] });
      });
      let outcome: 'added' | 'rejected' | undefined;
      const spec = { on: ['rank'], unique: true };
      void (store as unknown as Changing).addIndex('items', 'byRank', spec, SHORT_SLICES).then(
        () => (outcome = 'added'),
        (error: MemoirError) => {
          expect(error.code).toBe('UniqueViolation');
          const [first, ...others] = error.keys!.map(([id]) => store.now().items.get(id as number)!.rank);
          expect(others.length).toBeGreaterThan(0);
          for (const rank of others) expect(rank).toBe(first);
          outcome = 'rejected';
        },
      );
      const runSlice = async (): Promise<void> => {
        const before = outcome;
        await runNextSlices();
        if (before !== undefined || outcome === undefined) return;
        expect(hasEqualRanks(store.now().items.scan())).toBe(outcome === 'rejected');
        outcomes++;
      };
      for (const one of steps) {
        if (outcome !== undefined) break;
        write([store], one);
        store.check();
        for (let i = 0; i < one.turns; i++) await runSlice();
      }
      for (let i = 0; i < 99; i++) await runSlice();
      expect(outcome).toBeDefined();
      store.check();
      expect(store.stats().builds).toEqual([]);
      expect('byRank' in store.stats().tables.items.indexes).toBe(outcome === 'added');
    }),
    { numRuns: runs(60) },
  );
  expect(outcomes).toBeGreaterThan(0);
});
