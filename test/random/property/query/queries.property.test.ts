import * as fc from 'fast-check';
import { createStore } from 'memoir';
import { equalPlain } from 'memoir/internal';
import { queryOn, type Query } from 'memoir/query';
import { describe, expect, it } from 'vitest';

import { naiveQuery } from '../../../support/queries/naive-query.js';
import { RandomQueries } from '../../../support/queries/random-queries.js';
import {
  randomSchema,
  randomTables,
  randomWrites,
  relationsOf,
  type Loose,
} from '../../../support/queries/random-tables.js';
import { runs } from '../../../support/setup/runs.js';
import { TestRandom } from '../../../support/random/test-random.js';

/** A store with random tables, indexes and rows, and queries on it. */
function scene(seed: number, queries: number, form: 'query' | 'totals' = 'query') {
  const random = new TestRandom(seed);
  const schema = randomSchema(random);
  const tables = randomTables(random, schema, seed % 5 === 0 ? 0 : 12);
  const store = createStore({ tables });
  const writes = (count: number) => randomWrites(random, schema, count);
  store.transact(writes(120));
  const builder = queryOn(tables, relationsOf(schema));
  const generator = new RandomQueries(random, schema);
  const cases = Array.from({ length: queries }, () => {
    const [from, options] = generator[form]();
    const query = builder(from, options as never) as unknown as Query<Loose[]>;
    return {
      query,
      options,
      expected: (view: object, more: Loose = {}) => naiveQuery(schema, view, from, { ...options, ...more }),
    };
  });
  const same = (query: Query, view: object, actual: unknown, expected: unknown) => {
    if (!equalPlain(actual, expected)) expect(actual, `${query.key}\n${query.explain(view)}`).toStrictEqual(expected);
  };
  const check = (view: object) =>
    cases.forEach(({ query, expected }) => same(query, view, query(view), expected(view)));
  return { store, builder, cases, writes, check, same };
}

const seeds = fc.noShrink(fc.noBias(fc.nat()));

describe('a random query', () => {
  it('gives what nested loops give, with any indexes: now, in the past and in transactions', async () => {
    const property = fc.property(seeds, async (seed) => {
      const { store, writes, check } = scene(seed, 30);
      check(store.now());
      store.transact((tx) => {
        writes(20)(tx);
        check(tx);
      });
      check(store.asOf(1));
      await store.transactAsync((tx) => {
        writes(10)(tx);
        check(tx);
      });
    });
    await fc.assert(property, { numRuns: runs(40) });
  });

  it('gives the same counts and extremes from indexes as nested loops', async () => {
    const plans: string[] = [];
    const property = fc.property(seeds, async (seed) => {
      const { store, cases, writes, check } = scene(seed, 60, 'totals');
      const before = store.now();
      plans.push(...cases.map(({ query }) => query.explain(before)));
      check(before);
      store.transact((tx) => {
        writes(30)(tx);
        check(tx);
        check(before);
      });
      await store.transactAsync((tx) => {
        writes(2)(tx);
        check(tx);
      });
      check(store.asOf(2));
    });
    await fc.assert(property, { numRuns: runs(20) });
    expect(plans.filter((plan) => / in index\d/.test(plan)).length / plans.length).toBeGreaterThan(0.05);
  });

  it('is the same after it was sent as JSON', async () => {
    const property = fc.property(seeds, (seed) => {
      const { store, builder, cases, same } = scene(seed, 30);
      for (const { query } of cases) {
        const received = builder.parse(JSON.parse(JSON.stringify(query)));
        expect(received.key).toBe(query.key);
        same(query, store.now(), received(store.now()), query(store.now()));
      }
    });
    await fc.assert(property, { numRuns: runs(20) });
  });

  it('has pages that together are its whole result, and the same ones on the way back', async () => {
    const property = fc.property(seeds, (seed) => {
      const { store, cases, same } = scene(seed, 60);
      for (const { query, options, expected } of cases.filter((one) => Number(one.options['limit']) > 0)) {
        let page = query.page(store.now());
        const pages = [page];
        while (page.next !== undefined && pages.length < 1000) pages.push((page = query.page(store.now(), page.next)));
        same(
          query,
          store.now(),
          pages.flatMap(({ rows }) => rows),
          expected(store.now(), { limit: undefined }),
        );
        for (const earlier of pages.toReversed().slice(1))
          same(query, store.now(), (page = query.page(store.now(), page.previous)), earlier);
        expect('previous' in page).toBe(Number(options['offset']) > 0 && page.rows.length > 0);
      }
    });
    await fc.assert(property, { numRuns: runs(30) });
  });
});
