/**
 * Several writers read, and write later on the condition that the rows or the stream they read have not changed. Each
 * property also runs without this condition, and must fail then: this shows that the test can find a lost update.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createStore,
  MemoirError,
  openStore,
  table,
  type TransactOptions,
  type ViewOf,
} from '../../../../src/entries/index.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { runs } from '../../../support/setup/runs.js';

const items = table(t.strict({ id: t.string, group: t.string, n: t.Int }), {
  primaryKey: 'id',
  indexes: { byGroup: ['group', 'n'], byN: { on: ['n'], where: ({ n }) => n > 2 } },
});
const tables = { items };
const events = { Taken: t.strict({ n: t.Int }) };
type Options = TransactOptions<typeof tables>;
type Db = ViewOf<ReturnType<typeof inMemory>>;
const inMemory = () => createStore({ tables, events });

interface Item {
  readonly id: string;
  readonly group: string;
  readonly n: number;
}

/** A query, and whether a row is in the range that it reads. */
interface RangeQuery {
  readonly query: (db: Db) => unknown;
  readonly isInRange: (row: Item) => boolean;
}

const id = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f');
const group = fc.constantFrom('x', 'y');
const n = fc.integer({ min: 0, max: 5 });
const rangeQuery: fc.Arbitrary<RangeQuery> = fc.oneof(
  id.map((key) => ({ query: (db: Db) => db.items.get(key), isInRange: (row: Item) => row.id === key })),
  fc.tuple(group, fc.boolean(), fc.integer({ min: 1, max: 3 })).map(([name, reverse, limit]) => ({
    query: (db: Db) => [...db.items.scan('byGroup', { prefix: [name], reverse, limit })],
    isInRange: (row: Item) => row.group === name,
  })),
  fc.tuple(group, n).map(([name, from]) => ({
    query: (db: Db) => db.items.count('byGroup', { gte: [name, from], lt: [name, from + 2] }),
    isInRange: (row: Item) => row.group === name && row.n >= from && row.n < from + 2,
  })),
  fc.constant({ query: (db: Db) => db.items.first('byN'), isInRange: ({ n: value }: Item) => value > 2 }),
  fc.constant({ query: (db: Db) => db.items.size, isInRange: () => true }),
  id.map((key) => ({
    // The second read depends on the result of the first.
    query: (db: Db) => [...db.items.scan('byGroup', { prefix: [db.items.get(key)?.group ?? 'x'] })],
    isInRange: () => true,
  })),
);
const write = fc.oneof(
  { weight: 3, arbitrary: fc.record({ put: fc.record({ id, group, n }) }) },
  { weight: 1, arbitrary: fc.record({ remove: id }) },
);
type Write = { readonly put: Item } | { readonly remove: string };
const transaction = fc.array(write, { minLength: 1, maxLength: 2 });

/** Returns the options that a writer uses: all, or none for the run that must fail. */
type Check = (options: Options) => Options;
const checked: Check = (options) => options;
const unchecked: Check = () => ({});

/** Looks for no smaller case if one fails that must. */
const settings = (check: Check, numRuns: number) => ({ numRuns, endOnFailure: check === unchecked });

function errorThrownBy(run: () => unknown): MemoirError | undefined {
  try {
    run();
    return undefined;
  } catch (error) {
    if (error instanceof MemoirError) return error;
    throw error;
  }
}

function checkQueries(check: Check, numRuns: number) {
  const cases = fc.record({
    before: fc.array(transaction),
    between: fc.array(transaction, { maxLength: 3 }),
    rangeQuery,
  });
  return fc.assert(
    fc.property(cases, ({ before, between, rangeQuery: { query, isInRange } }) => {
      const store = inMemory();
      const run = (writes: readonly Write[]): unknown =>
        store.transact((tx) => {
          for (const one of writes) {
            if ('put' in one) tx.items.put(one.put);
            else tx.items.delete(one.remove);
          }
        });
      before.forEach(run);
      const since = store.head;
      const read = query(store.now());
      between.forEach(run);
      const reread = query(store.now());
      const hasChanged = changedInRange(store, since, isInRange);
      const { head } = store;
      const error = errorThrownBy(() => store.transact((tx) => tx.nextId('s'), check({ expect: { query, since } })));
      if (error === undefined) expect(reread).toEqual(read);
      else {
        expect(error).toMatchObject({ code: 'Conflict', table: 'items', requested: since });
        expect(hasChanged).toBe(true);
        expect(store.batch(error.offset!).changes.map(({ key }) => [key])).toContainEqual(error.key);
        expect(store.head).toBe(head);
      }
    }),
    settings(check, numRuns),
  );
}

function changedInRange(store: ReturnType<typeof inMemory>, since: number, isInRange: (row: Item) => boolean): boolean {
  const all = Array.from({ length: store.head - since }, (_, i) => store.batch(since + 1 + i).changes).flat();
  return all.some(({ before, after }) => [before, after].some((row) => row !== undefined && isInRange(row)));
}

/** Each writer reads the sum of a group, and adds a row if the sum then stays at 10 or less. It retries conflicts. */
async function checkBudgets(check: Check, numRuns: number, expectation: 'query' | 'stream'): Promise<void> {
  const request = fc.record({ group, n: fc.integer({ min: 1, max: 4 }), pause: fc.nat(3) });
  await fc.assert(
    fc.property(fc.array(request, { maxLength: 12, size: 'max' }), async (requests) => {
      const store = await openStore({ tables, events, log: new MemoryMedium().plan() });
      const writers = requests.map(async ({ group: name, n: amount, pause }, i) => {
        for (let tries = 0; ; tries++) {
          const since = store.head;
          const query = (db: Db) => sum(db.items.scan('byGroup', { prefix: [name] }));
          const total = store.read(query);
          const { head } = store.stream(name);
          for (let turn = 0; turn < pause; turn++) await Promise.resolve();
          if (total + amount > 10) return 0;
          const expected: Options['expect'] = expectation === 'query' ? { query, since } : { stream: name, is: head };
          const body = (tx: Parameters<Parameters<typeof store.transact>[0]>[0]): void => {
            tx.items.insert({ id: `i${i}`, group: name, n: amount });
            tx.emit('Taken', { n: amount }, { stream: name });
          };
          try {
            await store.transact(body, check({ expect: expected }));
            return tries;
          } catch (error) {
            if (!(error instanceof MemoirError) || error.code !== 'Conflict') throw error;
            // Waits until the conflicting batch can be read.
            await store.transact(() => undefined);
          }
        }
      });
      await Promise.all(writers);
      for (const name of ['x', 'y']) {
        const total = sum(store.now().items.scan('byGroup', { prefix: [name] }));
        expect(total).toBeLessThanOrEqual(10);
        expect(sum(await Array.fromAsync(store.stream(name).read(), ({ data }) => data))).toBe(total);
      }
      store.check();
      await store.close();
    }),
    settings(check, numRuns),
  );
}

function sum(rows: Iterable<{ readonly n: number }>): number {
  return Array.from(rows, (row) => row.n).reduce((a, b) => a + b, 0);
}

describe('a transaction that expects the result of a query to be unchanged', () => {
  it('commits only if the result is the same, and fails only if a row in the range has changed', () =>
    checkQueries(checked, runs(500)));

  it('can commit based on stale reads if the expectation is omitted', async () => {
    await expect(checkQueries(unchecked, 500)).rejects.toThrow('Property failed');
  });
});

describe('a limit on the sum of several rows', () => {
  it.each(['query', 'stream'] as const)('is kept by concurrent writers that expect the same %s', (of) =>
    checkBudgets(checked, runs(60), of),
  );

  it.each(['query', 'stream'] as const)(
    'is exceeded by concurrent writers that do not expect the same %s',
    async (of) => {
      await expect(checkBudgets(unchecked, 200, of)).rejects.toThrow('Property failed');
    },
  );
});
