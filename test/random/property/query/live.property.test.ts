import * as fc from 'fast-check';
import { createStore, type Stamped, type Store, type Table } from 'memoir';
import { equalPlain } from 'memoir/internal';
import { applyChanges, changesOf, queryOn, type Query, type ResultChanges } from 'memoir/query';
import { afterEach, describe, expect, it } from 'vitest';

import { expectNoErrors, onError } from '../../../support/assertions/live-results.js';
import { RandomQueries } from '../../../support/queries/random-queries.js';
import { pick, randomIndex, randomSchema, randomTables, randomValue } from '../../../support/queries/random-tables.js';
import { randomWrites, relationsOf, type Loose } from '../../../support/queries/random-tables.js';
import { runs } from '../../../support/setup/runs.js';
import { TestRandom } from '../../../support/random/test-random.js';

type Tables = Record<string, Table<Loose, unknown, Record<string, readonly string[]>>>;
type Rows = Query<readonly Loose[]>;

/** Subscribes to both forms of a query, and checks each emission against a fresh run at its offset. */
function follow(store: Store<Tables>, query: Rows) {
  const same = (actual: unknown, expected: unknown) => {
    if (!equalPlain(actual, expected)) expect(actual, query.key).toStrictEqual(expected);
  };
  let last: Stamped<readonly Loose[]> | undefined;
  let patched: Loose[] = [];
  const keys = new Map<unknown, unknown>();
  const subscription = store.live(query, { stamped: true }).subscribe((next) => {
    same(next.value, query(store.asOf(next.offset)));
    if (last !== undefined) expect(equalPlain(last.value, next.value), query.key).toBe(false);
    last = next;
  });
  const isList = Array.isArray(last!.value);
  const patch = (changes: ResultChanges<Loose>) => {
    for (const { from, row } of changes.removed) expect(row).toBe(patched[from]);
    for (const { from, key } of [...changes.removed, ...changes.moved]) same(key, keys.get(patched[from]));
    for (const { to, row } of changes.changed) {
      const unchanged = applyChanges(patched, { ...changes, changed: [] })[to];
      expect(unchanged === row || !equalPlain(unchanged, row), query.key).toBe(true);
    }
    for (const { row, key } of [...changes.added, ...changes.changed]) keys.set(row, key);
    patched = applyChanges(patched, changes);
  };
  if (isList) subscription.add(store.live(changesOf(query)).subscribe(patch));
  return {
    subscription,
    check() {
      const fresh = query(store.now());
      same(last!.value, fresh);
      if (isList) same(patched, fresh);
    },
  };
}

function scene(seed: number) {
  const random = new TestRandom(seed);
  const schema = randomSchema(random);
  const tables = randomTables(random, schema, seed % 5 === 0 ? 0 : 8);
  const store = createStore({ tables: tables as Tables, onError });
  const builder = queryOn(tables, relationsOf(schema)) as unknown as (from: string, options: Loose) => Rows;
  const generator = new RandomQueries(random, schema);
  const write = (count: number) => store.transact(randomWrites(random, schema, count));

  /** A query, sometimes from a cursor on, or up to one. */
  function drawQuery(): Rows {
    const [from, options] = random.bool(0.25) ? generator.totals() : generator.query();
    if (!(Number(options['limit']) > 0 && random.bool(0.4))) return builder(from, options);
    const { next, previous } = builder(from, { ...options, offset: random.below(6) }).page(store.now());
    return builder(from, { ...options, ...(random.bool(0.5) ? { after: next } : { before: previous }) });
  }

  /** Queries that differ in a value of a related row, which are enough for the router to follow the relation. */
  function drawFamily(): Rows[] {
    const from = pick(random, Object.keys(schema));
    const [name, { table }] = pick(random, Object.entries(schema[from]!.relations));
    const inner = pick(random, Object.keys(schema[table]!.relations));
    const has = random.bool(0.3) ? '$hasNo' : '$has';
    const isDeep = random.bool(0.5);
    return Array.from({ length: 12 }, (_, id) => {
      const related = isDeep ? { $has: { [inner]: { id } } } : { id: { gte: id, lt: id + 3 } };
      return builder(from, { where: { n: id % 5, [has]: { [name]: related } } });
    });
  }

  /** Changes one field, so that the row stays in most results. */
  function update() {
    const name = pick(random, Object.keys(schema));
    const field = pick(random, schema[name]!.fields.slice(2, 6));
    store.transact((tx) => {
      const row = pick<Loose | undefined>(random, [...tx[name]!.scan()]);
      if (row !== undefined) tx[name]!.put({ ...row, [field.name]: randomValue(random, field) });
    });
  }

  /** Writes from a subscriber, so that the head is ahead of the batch that is delivered. */
  function writeInSubscriber(subscribe: () => void) {
    const subscription = store.changes().subscribe(() => {
      subscription.unsubscribe();
      write(3);
      subscribe();
      write(3);
    });
    write(2);
    subscription.unsubscribe();
  }

  async function changeIndex(step: number) {
    const name = pick(random, Object.keys(schema));
    await store.addIndex(
      name,
      `added${step}` as never,
      { ...randomIndex(random, schema[name]!), unique: false } as never,
    );
    write(3);
    if (random.bool(0.5)) store.dropIndex(name, `added${step}`);
  }

  return { random, store, write, update, drawQuery, drawFamily, writeInSubscriber, changeIndex };
}

afterEach(expectNoErrors);

describe('a random live query', () => {
  it('equals a fresh run after each batch, and so does the sum of its changes', async () => {
    const property = fc.property(fc.noShrink(fc.noBias(fc.nat())), async (seed) => {
      const { random, store, write, update, drawQuery, drawFamily, writeInSubscriber, changeIndex } = scene(seed);
      write(random.pick([0, 30, 150]));
      const saved = await store.snapshot().toBytes();
      const queries = [...Array.from({ length: 16 }, drawQuery), ...drawFamily()];
      const followers = queries.map((query) => follow(store, query));
      const replaceOne = () => {
        followers.splice(random.below(followers.length), 1)[0]!.subscription.unsubscribe();
        followers.push(follow(store, random.bool(0.5) ? drawQuery() : pick(random, queries)));
      };
      for (let step = 0; step < 40; step++) {
        const choice = random.below(40);
        if (choice === 0) await store.restore(saved);
        else if (choice === 1) await changeIndex(step);
        else if (choice < 5) writeInSubscriber(replaceOne);
        else if (choice < 15) update();
        else write(random.pick([1, 1, 1, 2, 4, 10, 40]));
        expectNoErrors();
        for (const follower of followers) follower.check();
      }
    });
    await fc.assert(property, { numRuns: runs(30) });
  });
});
