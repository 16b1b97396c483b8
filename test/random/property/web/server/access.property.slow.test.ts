import * as fc from 'fast-check';
import { createStore, type Store, type Table, type TableWriter } from 'memoir';
import { queryOn, type Query } from 'memoir/query';
import { describe, expect, it } from 'vitest';

import { toWire } from '../../../../../src/web/protocol/wire-values.js';
import { serve } from '../../../../../src/entries/server.js';
import { RandomQueries } from '../../../../support/queries/random-queries.js';
import {
  pick,
  randomSchema,
  randomTables,
  randomValue,
  randomWrites,
} from '../../../../support/queries/random-tables.js';
import { relationsOf, type Loose } from '../../../../support/queries/random-tables.js';
import { runs } from '../../../../support/setup/runs.js';
import { authenticate } from '../../../../support/servers/served-bank.js';
import { callerOf } from '../../../../support/servers/served-desk.js';
import { PastScene } from '../../../../support/servers/past-scene.js';
import { useSteppingClock, watchJobs } from '../../../../support/servers/scheduling.js';
import { TestRandom } from '../../../../support/random/test-random.js';

type Tables = Record<string, Table<Loose, unknown, Record<string, readonly string[]>>>;
type Writers = Record<string, TableWriter<Loose, unknown, unknown>>;

const seeds = fc.noShrink(fc.noBias(fc.nat()));

/** Random tables whose relations are all stated, so that a store may have any subset of their rows. */
function scene(seed: number) {
  const random = new TestRandom(seed);
  const models = Object.entries(randomSchema(random));
  const schema = Object.fromEntries(
    models.map(([name, one]) => [name, { ...one, references: {}, stated: one.relations }]),
  );
  const tables = randomTables(random, schema, 4) as Tables;
  const builder = queryOn(tables, relationsOf(schema)) as unknown as (from: string, options: Loose) => Query;
  const generator = new RandomQueries(random, schema);
  const keyOf = (name: string, row: Loose) => schema[name]!.primaryKey.map((field) => row[field]);

  function storeWith(rows: (name: string) => Iterable<Loose> = () => []): Store<Tables> {
    const store = createStore({ tables, lineage: 'same', clock: () => 1 });
    store.transact((tx) => Object.keys(tables).map((name) => [...rows(name)].map((row) => tx[name]!.put(row))));
    return store;
  }

  function served(store: Store<Tables>, access: object) {
    const limits = { requestsPerSecond: Infinity, msPerQuery: Infinity };
    const handler = serve(store, { authenticate, access, limits, ...relationsOf(schema) });
    return { handler, ...callerOf(handler, 'ada', keyOf) };
  }

  /** A condition that many rows meet. */
  function drawRule(name: string): Loose {
    const [from, { where }] = generator.query();
    return from === name && where !== undefined ? { $or: [where, { id: { lt: 4 } }] } : drawRule(name);
  }

  const perTable = <A>(make: (name: string) => A) => Object.fromEntries(models.map(([name]) => [name, make(name)]));
  const drawQueries = (length: number) => Array.from({ length }, () => builder(...generator.query()));
  return { random, schema, builder, keyOf, storeWith, served, drawRule, drawQueries, perTable };
}

describe('access rules', () => {
  it('give the same answers for two stores that differ only in hidden rows and fields', async () => {
    const property = fc.property(seeds, async (seed) => {
      const { random, schema, keyOf, storeWith, served, drawQueries, perTable } = scene(seed);
      const hidden = perTable(() => pick(random, ['x', 'x', 'n', 'p']));
      const fieldOf = (name: string) => schema[name]!.fields.find((field) => field.name === hidden[name]);
      const access = perTable((name) => ({
        read: { id: { lt: 8 } },
        hide: fieldOf(name) ? [hidden[name]] : [],
        past: true,
      }));
      /** Passes on the writes to visible or to hidden rows, each with a new value of the hidden field. */
      const only = (isVisible: boolean, tx: Writers) =>
        perTable((name) => ({
          put(row: Loose) {
            const field = fieldOf(name);
            if (Number(row['id']) < 8 === isVisible)
              tx[name]!.put({ ...row, ...(field && { [field.name]: randomValue(random, field) }) });
          },
          delete: (key: unknown) =>
            Number([key].flat()[schema[name]!.primaryKey.indexOf('id')]) < 8 === isVisible && tx[name]!.delete(key),
        }));
      const stores = [storeWith(), storeWith()];
      for (let batch = 0; batch < 4; batch++) {
        const common = randomWrites(random, schema, 25);
        for (const store of stores)
          store.transact((tx) => [common(only(true, tx)), randomWrites(random, schema, 25)(only(false, tx))]);
      }
      const queries = drawQueries(12).map(({ data }) => data);
      const keys = stores.flatMap((store) => [...store.asOf(2)['b']!.scan()].slice(-4).map((row) => keyOf('b', row)));
      const [first, second] = await Promise.all(
        stores.map(async (store) => {
          const { handler, ask, read, follow, sync } = served(store, access);
          const answers: unknown[] = [];
          for (const query of queries) answers.push(await ask(query), await ask(query, 2));
          for (const key of keys)
            answers.push(await read(`tables/b/history?key=${encodeURIComponent(JSON.stringify(toWire(key)))}`));
          const changes = await follow('changes?from=1');
          for (let i = 0; i < 4; i++) answers.push(await changes.next());
          const mirror = await sync(queries);
          let message = await mirror.next();
          for (; message.type === 'error'; message = await mirror.next()) answers.push(message);
          handler.close();
          return [answers, message.put, message.results];
        }),
      );
      expect(first).toEqual(second);
    });
    await fc.assert(property, { numRuns: runs(30) });
  });

  it('give a synced client the results of the visible rows alone, across writes and reconnects', async () => {
    const jobsDone = watchJobs();
    const property = fc.property(seeds, async (seed) => {
      const { random, schema, builder, storeWith, served, drawRule, drawQueries, perTable } = scene(seed);
      const access = perTable((name) => ({ read: drawRule(name) }));
      const store = storeWith();
      const write = (count: number) => store.transact(randomWrites(random, schema, count));
      write(60);
      const { handler, ask, sync } = served(store, access);
      let queries = drawQueries(5);
      const open = (from?: Awaited<ReturnType<typeof sync>>) => sync(JSON.parse(JSON.stringify(queries)), from);
      let mirror = await open();
      let { start } = await mirror.next();
      let reading = readAll();
      async function readAll() {
        while ((await mirror.next()) !== undefined);
      }
      for (let step = 0; step < 10; step++) {
        const isAway = random.bool(0.3);
        if (isAway) await Promise.all([mirror.close(), reading]);
        for (let i = random.below(2); i < 2; i++) write(pick(random, [1, 2, 10]));
        if (isAway) {
          queries = [...queries.slice(2), ...drawQueries(2)];
          mirror = await open(mirror);
          const first = await mirror.next();
          expect(first.type).toBe('delta');
          [start, reading] = [first.start, readAll()];
        }
        await jobsDone();
        const visible = storeWith((name) => builder(name, { where: access[name]!.read })(store.now()) as Loose[]);
        const local = storeWith((name) => mirror.rows[name]?.values() ?? []);
        for (const [i, query] of queries.entries()) {
          const expected = query(visible.now());
          expect(start.served[i] === 'rows' ? query(local.now()) : mirror.results[i], query.key).toEqual(expected);
          const { result, next, previous } = await ask(query.data);
          expect(result, query.key).toEqual(expected);
          if (previous === undefined) continue;
          expect({ rows: result, next, previous }, query.key).toEqual(query.page(visible.now()));
          const earlier = await ask({ ...query.data, offset: 0, before: previous });
          expect(earlier.result, query.key).toEqual(query.page(visible.now(), previous).rows);
        }
        const fresh = await open();
        await fresh.next();
        await fresh.close();
        const rowsOf = ({ rows }: typeof fresh) => perTable((name) => rows[name] ?? new Map());
        expect(rowsOf(mirror)).toEqual(rowsOf(fresh));
      }
      handler.close();
    });
    await fc.assert(property, { numRuns: runs(30) });
  });
});

describe('access to the past', () => {
  it('shows what a naive model shows, under negated rules, deletes, reused keys and erasures', async () => {
    // The speed of the clock decides where work pauses, and whether rules read histories or scan batches.
    let stepMs = 0;
    useSteppingClock(() => stepMs);
    const property = fc.property(seeds, async (seed) => {
      stepMs = [0, 0.002, 0.1, 0.9][seed % 4]!;
      using past = new PastScene(seed);
      for (let round = 0; round < 2; round++) {
        for (let i = 0; i < 20; i++) past.write();
        if (seed % 3 === 0) await past.erase();
        expect(await past.served(), JSON.stringify(past.access)).toEqual(past.modelled());
      }
    });
    await fc.assert(property, { numRuns: runs(100) });
  });

  it('reveals no hidden past rows when rows are deleted, or when their keys are reused', async () => {
    const property = fc.property(seeds, async (seed) => {
      using past = new PastScene(seed);
      for (let i = 0; i < 20; i++) past.write();
      const { head } = past.store;
      const visibleNow = async () => new Set((await past.versions(past.store.head)).values());
      async function expectNothingRevealed<A>(write: () => A): Promise<A> {
        const [before, rowsBefore] = [await past.versions(1, head), await visibleNow()];
        const result = write();
        // A row that the write makes visible in the present state shows those of its versions that meet the rule.
        const opened = new Set([...(await visibleNow())].filter((row) => !rowsBefore.has(row)));
        const revealed = [...(await past.versions(1, head))].filter(
          ([one, row]) => !before.has(one) && !opened.has(row),
        );
        expect(revealed, JSON.stringify(past.access)).toEqual([]);
        return result;
      }
      for (let round = 0; round < 2; round++)
        await expectNothingRevealed(await expectNothingRevealed(() => past.delete()));
    });
    await fc.assert(property, { numRuns: runs(50) });
  });
});
