/**
 * Random histories with erasures, in stores that keep more or less of their log, while others write and projections
 * follow. In every state that can be read, a projection has the rows that plain code computes from its sources.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join as joinPath } from 'node:path';

import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { count, groupBy, topN } from '../../../../../src/entries/folds.js';
import { createStore, event, MemoirError, openStore, projection, table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { OwnedFolder } from '../../../../support/folders/temporary-folders.js';
import { fastDisk } from '../../../../support/logs/fast-disk.js';
import { runs } from '../../../../support/setup/runs.js';
import { allowWarnings } from '../../../../support/assertions/warnings.js';
import { eraseKeeping } from '../../../../support/stores/erase-as-advised.js';

allowWarnings('ProjectionNotRetained');

const Person = t.strict({ id: t.string, city: t.string, secret: t.string, score: t.Int });
const people = table(Person, { primaryKey: 'id', indexes: { byScore: ['score'] } });
const orders = table(t.strict({ id: t.string, person: t.string }), {
  primaryKey: 'id',
  references: { person: { fields: ['person'], to: () => people, onDelete: 'cascade' } },
});
const events = { Seen: event(t.strict({ person: t.string, secret: t.string }), { personal: [] }) };
const cities = groupBy({ name: 'cities', of: { people }, by: 'city', measures: { n: count() } });
const sizes = groupBy({ name: 'sizes', of: { cities: cities.tables.cities }, by: 'n', measures: { m: count() } });
const best = topN({ name: 'best', of: { people }, index: 'byScore', n: 2 });
const buyers = groupBy({ name: 'buyers', of: { orders }, by: 'person', measures: { n: count() } });
const seen = projection({
  name: 'seen',
  events,
  tables: { seen: table(t.strict({ secret: t.string, n: t.number }), { primaryKey: 'secret' }) },
  on: { Seen: (tx, { data: { secret } }) => void tx.seen.put({ secret, n: (tx.seen.get(secret)?.n ?? 0) + 1 }) },
});
const definitions = { tables: { people, orders }, events, projections: [cities, sizes, best, buyers, seen] } as const;

const eraseIn = [
  ...['event:Seen.person', 'event:Seen.secret'].map((place) => ({ place, by: 'person' })),
  'projection:seen',
];

type Row = Readonly<Record<string, unknown>>;
type View = Readonly<Record<string, { scan(): Iterable<Row> }>> & { close(): void };
interface Readable {
  readonly head: number;
  readonly retainedFrom: number;
  asOf(offset: number): View | Promise<View>;
  batch(offset: number): unknown;
  waitFor(offset: number): Promise<unknown>;
  project(projection: unknown, options?: object): Promise<Readable>;
  check(options: { report: true }): unknown;
}
type Store = ReturnType<typeof createStore<typeof definitions.tables, typeof events>>;

const rowsOf = (view: View, name: string): Row[] => [...view[name]!.scan()];
const sorted = (rows: readonly Row[]): string[] =>
  rows
    .map((row) =>
      JSON.stringify(
        Object.keys(row)
          .sort()
          .map((name) => [name, row[name]]),
      ),
    )
    .sort();
const counted = (rows: readonly Row[], by: string, as: string): Row[] =>
  [...new Set(rows.map((row) => row[by]))].map((one) => ({
    [by]: one,
    [as]: rows.filter((row) => row[by] === one).length,
  }));

const NAIVE: Readonly<Record<string, (view: View) => Row[]>> = {
  cities: (view) => counted(rowsOf(view, 'people'), 'city', 'n'),
  sizes: (view) => counted(NAIVE['cities']!(view), 'n', 'm'),
  buyers: (view) => counted(rowsOf(view, 'orders'), 'person', 'n'),
  best: (view) =>
    rowsOf(view, 'people')
      .sort((a, b) => Number(a['score']) - Number(b['score']))
      .slice(0, 2)
      .map((row, i) => ({ rank: i + 1, row })),
};

/** Compares a table in all states of its owner with what `expected` computes. Returns the number of past ones. */
async function compare(
  owner: Readable,
  name: string,
  from: number,
  expected: (offset: number) => Promise<Row[]>,
): Promise<number> {
  let compared = 0;
  for (let offset = Math.max(from, owner.retainedFrom - 1); offset <= owner.head; offset++) {
    const view = await owner.asOf(offset);
    try {
      expect(sorted(rowsOf(view, name)), `${name} at ${offset}`).toEqual(sorted(await expected(offset)));
      compared += Number(offset < owner.head);
    } catch (error) {
      if (!(error instanceof MemoirError) || error.code !== 'ProjectionStale' || offset === owner.head) throw error;
    } finally {
      view.close();
    }
  }
  return compared;
}

const person = fc.constantFrom('pa', 'pb', 'pc');
const put = fc.record({ put: person, city: fc.constantFrom('York', 'New York', 'Leeds'), score: fc.nat(5) });
const step = fc.oneof(
  { weight: 6, arbitrary: put },
  { weight: 3, arbitrary: fc.record({ order: fc.constantFrom('o1', 'o2'), of: fc.option(person) }) },
  { weight: 1, arbitrary: fc.record({ remove: person }) },
  {
    weight: 3,
    arbitrary: fc.record({ erase: person, isWhole: fc.boolean(), meanwhile: fc.array(put, { maxLength: 3 }) }),
  },
  { weight: 2, arbitrary: fc.record({ does: fc.constantFrom('save', 'wait') }) },
);
type Step = typeof step extends fc.Arbitrary<infer A> ? A : never;

class Session {
  readonly #secrets = new Map<string, string[]>();
  /** The secrets of the events, as they are after all erasures. */
  seen: { offset: number; secret: string }[] = [];
  readonly gone: string[] = [];
  #count = 0;

  async run(store: Store, one: Step): Promise<void> {
    if ('put' in one) await this.#put(store, one);
    else if ('remove' in one) await Promise.resolve(store.transact((tx) => tx.people.delete(one.remove)));
    else if ('order' in one)
      await Promise.resolve(
        store.transact((tx) => {
          if (one.of !== null && tx.people.has(one.of)) tx.orders.put({ id: one.order, person: one.of });
          else tx.orders.delete(one.order);
        }),
      );
    else if ('erase' in one) await this.#erase(store, one);
    else if (one.does === 'wait') await new Promise((resolve) => setImmediate(resolve));
    else if ('saveSnapshot' in store && store.head > 0) await (store.saveSnapshot as () => Promise<unknown>)();
  }

  async #put(store: Store, { put: id, city, score }: Extract<Step, { put: string }>): Promise<void> {
    const secret = `secret-${++this.#count}-x`;
    this.#secrets.set(id, [...(this.#secrets.get(id) ?? []), secret]);
    const { offset } = await Promise.resolve(
      store.transact((tx) => {
        tx.people.put({ id, city, secret, score });
        tx.emit('Seen', { person: id, secret });
      }),
    );
    this.seen.push({ offset, secret });
  }

  async #erase(store: Store, { erase: key, isWhole, meanwhile }: Extract<Step, { erase: string }>): Promise<void> {
    if (!isWhole && !store.now().people.has(key)) return;
    const texts = this.#secrets.get(key) ?? [];
    const options = isWhole ? { texts } : { texts, fields: { city: 'nowhere', secret: 'erased' } };
    const erasing = eraseKeeping(store, { table: 'people', key }, { ...options, eraseIn });
    for (const other of meanwhile) if (other.put !== key) await this.#put(store, other);
    await erasing;
    this.gone.push(...texts);
    this.#secrets.delete(key);
    this.seen = this.seen.map((one) => (texts.includes(one.secret) ? { ...one, secret: 'erased' } : one));
  }

  /** Compares a projection with its sources. `seen` is exact only if the whole log is there. */
  compare(store: Readable, owner: Readable, name: string): Promise<number> {
    return compare(owner, name, store.retainedFrom - 1, async (offset) => {
      if (name === 'seen')
        return counted(
          this.seen.filter((one) => one.offset <= offset),
          'secret',
          'n',
        );
      const view = await store.asOf(offset);
      try {
        return NAIVE[name]!(view);
      } finally {
        view.close();
      }
    });
  }

  expectGone(text: string): void {
    expect(this.gone.filter((secret) => text.includes(secret))).toEqual([]);
  }
}

const KINDS = {
  memory: { hasWholeLog: true, open: () => createStore(definitions) },
  'memory with a short log': { hasWholeLog: false, open: () => createStore({ ...definitions, keep: { batches: 4 } }) },
  'files with a short window': {
    hasWholeLog: true,
    open: (dir: string) => inFiles(dir, 2000, { retain: 'all', keep: { batches: 1 } }),
  },
  'files that are compacted': {
    hasWholeLog: false,
    open: (dir: string) => inFiles(dir, 1, { retain: { batches: 4 }, keep: { batches: 4 } }),
  },
};

const inFiles = (dir: string, segmentBytes: number, retention: object) =>
  openStore({ ...definitions, ...retention, log: fileLog({ dir, segmentBytes, host: { disk: fastDisk } }) });

async function allOf(store: Readable): Promise<string> {
  const batches = await Array.fromAsync({ length: store.head - store.retainedFrom + 1 }, (_, i) =>
    store.batch(store.retainedFrom + i),
  );
  return JSON.stringify(batches);
}

it.each(Object.entries(KINDS))('projections are right after erasures in %s', async (kind, { hasWholeLog, open }) => {
  const names = [...Object.keys(NAIVE), ...(hasWholeLog ? ['seen'] : [])];
  let compared = 0;
  await fc.assert(
    fc.property(fc.array(step, { minLength: 8, maxLength: 25 }), async (steps) => {
      using folder = new OwnedFolder();
      const dir = folder.path;
      const session = new Session();
      let store = (await open(dir)) as unknown as Store & Readable;
      try {
        const follow = (source: Readable, one: unknown) => source.project(one, { batches: 1, hold: true, keep: 'all' });
        const followers = { cities: await follow(store, cities), seen: await follow(store, seen) };
        const all = Object.entries({
          ...followers,
          best: await follow(store, best),
          sizes: await follow(followers.cities, sizes),
        });
        for (const one of steps) await session.run(store, one);
        await session.run(store, { put: 'pa', city: 'York', score: 1 });
        for (const [, follower] of all) await follower.waitFor(store.head);
        for (const [name, follower] of all) {
          if (names.includes(name)) compared += await session.compare(store, follower, name);
          session.expectGone(await allOf(follower));
          follower.check({ report: true });
        }
        for (const name of names) compared += await session.compare(store, store, name);
        session.expectGone(await allOf(store));
        store.check({ report: true });
        if (kind.startsWith('memory')) return;
        await Promise.resolve(store.close());
        for (const name of readdirSync(dir)) session.expectGone(readFileSync(joinPath(dir, name), 'latin1'));
        store = (await open(dir)) as unknown as Store & Readable;
        for (const name of names) await session.compare(store, store, name);
        store.check({ report: true });
      } finally {
        await Promise.resolve(store.close());
      }
    }),
    { numRuns: runs(kind.startsWith('memory') ? 8 : 4) },
  );
  expect(compared).toBeGreaterThan(0);
});
