import * as t from 'io-ts';
import { lastValueFrom } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';

import {
  createStore,
  deciderStateAt,
  openStore,
  projection,
  readAt,
  readStale,
  table,
  timeline,
  type Store,
} from '../../../src/entries/index.js';
import { queryOn } from '../../../src/entries/query.js';
import { MemoryMedium } from '../../support/logs/memory-byte-log.js';
import { olderRules } from '../../support/stores/older-rules.js';

const Row = t.strict({ id: t.string, n: t.number });
const tables = { stock: table(Row, { primaryKey: 'id' }), prices: table(Row, { primaryKey: 'id' }) };
const events = { Sold: t.strict({}) };
type Shop = Store<typeof tables, typeof events>;
const UNTRACKED = { code: 'UntrackedRead' };
const AFTER_WRITE = expect.objectContaining({ reason: 'ReadAfterWrite', table: 'stock' });

function shop(options: object = {}): Shop {
  const store = createStore({ tables, events, ...options });
  onTestFinished(() => store.close());
  store.transact((tx) => [tx.stock.put({ id: 'ink', n: 1 }), tx.prices.put({ id: 'ink', n: 100 })]);
  return store;
}

const READS = Object.entries<(store: Shop) => unknown>({
  get: (store) => store.now().stock.get('ink'),
  size: (store) => store.now().stock.size,
  scan: (store) => store.read((db) => [...db.stock.scan()]),
  query: (store) => store.read(queryOn(tables)('stock')),
  'asOf the head': (store) => store.asOf(store.head).stock.first(),
  'asOf now': (store) => store.asOf(new Date('2100-01-01')).stock.count(),
  history: (store) => store.history('stock', 'ink'),
  diff: (store) => store.diff(0, store.head, { tables: ['stock'] }),
  snapshotThenFollow: (store) => store.snapshotThenFollow((db) => db.stock.has('ink')),
});

const BODY_READS = [
  ...READS,
  ...Object.entries<(store: Shop) => unknown>({
    live: (store) => void store.live((db) => db.stock.size),
    'live with a query': (store) => void store.live(queryOn(tables)('stock')),
    steps: (store) => Array.from(store.steps({ from: store.head }), ({ view }) => view.stock.size),
    'steps from the start': (store) => Array.from(store.steps(), ({ view }) => view.stock.size),
    firstWhere: (store) => store.firstWhere((db) => db.stock.has('pen')),
  }),
];

/** The reads that are asynchronous on a fork and on a stored log. */
const OF_THE_PAST = /^(?:asOf|history|diff|steps|firstWhere)/;

describe('a read through the store in a body', () => {
  it.each(BODY_READS)('throws for a table that the body has written: %s', async (name, read) => {
    await using stored = await openStore({ tables, events, log: new MemoryMedium().plan() });
    const pending = stored.transact((tx) => tx.stock.put({ id: 'ink', n: 1 }));
    const withLog = OF_THE_PAST.test(name) ? [] : [await shop().fork(), stored];
    for (const store of [shop(), ...withLog] as unknown as Shop[]) {
      store.with((tx) => {
        const before = read(store);
        tx.prices.put({ id: 'pen', n: 1 });
        expect(read(store)).toEqual(before);
        tx.stock.put({ id: 'ink', n: 2 });
        expect(() => read(store)).toThrow(AFTER_WRITE);
        expect(readStale(tx, () => read(store))).toEqual(before);
      });
    }
    await pending;
  });

  it("shows the state before the body's writes if it is asynchronous, with or without pending batches", async () => {
    await using stored = await openStore({ tables, events, log: new MemoryMedium().plan() });
    const pending = stored.transact((tx) => tx.stock.put({ id: 'ink', n: 1 }));
    for (const store of [stored, stored, await shop().fork()]) {
      const { result } = store.with((tx) => {
        tx.stock.put({ id: 'ink', n: 2 });
        return [
          store.asOf(store.head).then((db) => db.stock.get('ink')?.n),
          store.history('stock', 'ink').then((changes) => changes.map(({ after }) => after?.n)),
          store.diff(0, store.head, { tables: ['stock'] }),
          Array.fromAsync(store.steps(), ({ view }) => view.stock.get('ink')?.n),
          store.firstWhere((db) => db.stock.get('ink')?.n === 2),
        ];
      });
      expect(await Promise.all(result!)).toMatchObject([1, [1], [{ after: { n: 1 } }], [1], undefined]);
    }
    await pending;
  });

  it.each(BODY_READS)('gives the state before the body under the rules of 0.12: %s', (_, read) => {
    const store = shop(olderRules({}));
    const before = read(store);
    expect(store.transact((tx) => tx.stock.delete('ink') && read(store)).result).toEqual(before);
  });

  it.each(BODY_READS)('throws for a projection whose input the body has written: %s', (_, read) => {
    const stock = projection({
      name: 'sales',
      events,
      tables: { stock: tables.stock },
      on: { Sold: (tx) => tx.stock.put({ id: 'ink', n: 1 }) },
    });
    const store = createStore({ events, projections: [stock] }) as unknown as Shop;
    store.transact((tx) => tx.emit('Sold', {}));
    store.transact((tx) => {
      const before = read(store);
      tx.emit('Sold', {});
      expect(() => read(store)).toThrow(AFTER_WRITE);
      expect(readStale(tx, () => read(store))).toEqual(before);
    });
  });

  it('throws for a stream that the body has emitted into or truncated, except under the rules of 0.12', () => {
    const store = shop({ streamsAsState: true });
    const refused = expect.objectContaining({ reason: 'ReadAfterWrite', stream: 'ink' });
    store.transact((tx) => {
      tx.emit('Sold', {}, { stream: 'ink' });
      expect(() => store.stream('ink')).toThrow(refused);
      expect([store.stream('pen').head, readStale(tx, () => store.stream('ink').head)]).toEqual([0, 0]);
    });
    store.transact((tx) => {
      tx.stream('ink').delete();
      expect(() => store.stream('ink')).toThrow(refused);
    });
    const older = shop(olderRules({}));
    const { result } = older.transact((tx) => [tx.emit('Sold', {}, { stream: 'ink' }), older.stream('ink').head]);
    expect(result[1]).toBe(0);
  });

  it('fails a subscription to an earlier live query of a written table', () => {
    const store = shop();
    const size = store.live((db) => db.stock.size);
    const seen: unknown[] = [];
    const note = (value: unknown) => seen.push(value);
    store.transact((tx) => tx.stock.delete('ink') && size.subscribe({ next: note, error: note }).closed);
    expect(seen).toEqual([AFTER_WRITE]);
  });

  it('refuses a diff of all tables only if it has changes of a written one', () => {
    const store = shop();
    store.transact((tx) => tx.prices.delete('ink'));
    store.with((tx) => {
      tx.stock.delete('ink');
      expect(store.diff(1, store.head)).toHaveLength(1);
      expect(() => store.diff(0, store.head)).toThrow(AFTER_WRITE);
    });
  });

  it('checks a table that the body holds across its write, but not a scan, and only during the body', () => {
    const store = shop();
    const { result: stock } = store.transact((tx) => {
      const held = store.now().stock;
      for (const row of held.scan()) tx.stock.put({ ...row, n: 2 });
      expect(() => held.get('ink')).toThrow(AFTER_WRITE);
      return held;
    });
    expect(stock.get('ink')?.n).toBe(1);
    expect(store.transact((tx) => tx.stock.delete('ink') && stock.size).result).toBe(1);
  });

  it('allows a view from before the body, a fixed point, and another store', () => {
    const [store, other] = [shop(), shop()];
    const before = store.now();
    const { result } = store.transact((tx) => {
      tx.stock.delete('ink');
      return [before, store.asOf(1), other.now()].map((db) => db.stock.size);
    });
    expect(result).toEqual([1, 1, 1]);
  });
});

describe('a read through the store in a fold', () => {
  const reading = (read: () => unknown) =>
    projection({
      name: 'sales',
      events,
      tables: { sales: table(Row, { primaryKey: 'id' }) },
      on: { Sold: (tx) => void tx.sales.put({ id: JSON.stringify(read()), n: 1 }) },
    });
  const sell = (store: Shop) => store.transact((tx) => tx.emit('Sold', {}));
  const FAILED = { code: 'ProjectionFailed', cause: expect.objectContaining(UNTRACKED) };

  it.each(READS)('throws in a transaction, in the background and in the past: %s', async (_, read) => {
    const store: Shop = shop({ projections: [reading(() => read(store))], onError() {} });
    expect(() => sell(store)).toThrow(expect.objectContaining({ projection: 'sales' }));
    expect(() => read(store)).not.toThrow();
    const source = shop({ onError() {} });
    const sales = reading(() => read(source));
    sell(source);
    await expect(source.project(sales)).rejects.toMatchObject(FAILED);
    await expect(readAt(source, 2, (db) => db.sales.size, { projections: [sales] })).rejects.toMatchObject(FAILED);
  });

  it('allows a view that was opened before, another store, and the entries of 0.12', () => {
    const other = shop();
    const store: Shop = shop({ projections: [reading(() => [before.stock.size, other.now().stock.size])] });
    const before = store.now();
    expect(sell(store).changes).toMatchObject([{ after: { id: '[1,1]' } }]);
    const older: Shop = shop({ projections: [reading(() => older.now().stock.size)], ...olderRules({}) });
    expect(sell(older).changes).toMatchObject([{ after: { id: '1' } }]);
  });
});

describe('a read through the store in a query of the past', () => {
  const QUERIES = Object.entries<(store: Shop, query: () => unknown) => Promise<unknown>>({
    readAt: (store, query) => readAt(store, 1, query),
    timeline: (store, query) => lastValueFrom(timeline(store, query, { to: 1 })),
    firstWhere: async (store, query) => store.firstWhere(query, { signal: new AbortController().signal }),
    deciderStateAt: (store, query) =>
      deciderStateAt(store, 2, 'ink', { initialState: (): unknown => 0, evolve: query }),
  });

  it.each(QUERIES)('throws in %s, but not for an earlier view or another store', async (_, run) => {
    const [store, other] = [shop({ stateHash: true }), shop()];
    store.transact((tx) => tx.emit('Sold', {}, { stream: 'ink' }));
    for (const read of [...READS.map(([, one]) => one), () => store.stateHash(), () => store.stream('ink').head])
      await expect(run(store, () => read(store))).rejects.toMatchObject(UNTRACKED);
    const before = store.now();
    await expect(run(store, () => before.stock.size + other.now().stock.size)).resolves.toBeDefined();
  });

  it('lets the subscribers read if the query writes', async () => {
    const store = shop();
    const sizes: number[] = [];
    store.changes().subscribe(() => sizes.push(store.now().stock.size));
    await readAt(store, 1, (db) => store.transact((tx) => tx.stock.put({ ...db.stock.first()!, id: 'pen' })).offset);
    expect(sizes).toEqual([2]);
  });
});
