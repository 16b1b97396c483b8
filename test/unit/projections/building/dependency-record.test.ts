import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { count, groupBy, join, max, min, sum, topN, window } from '../../../../src/entries/folds.js';
import {
  createStore,
  event,
  openReplica,
  openStore,
  projection,
  readSnapshot,
  table,
} from '../../../../src/entries/index.js';
import { valueProjection } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { allowWarnings } from '../../../support/assertions/warnings.js';

allowWarnings('NameSuspicious');

const Order = t.strict({ id: t.string, shop: t.string, price: t.number, tax: t.number });
const ordersBy = (field: 'price' | 'tax') =>
  table(Order, { primaryKey: 'id', indexes: { ranked: [field], byShop: ['shop'] } });
const orders = ordersBy('price');
const shops = table(t.strict({ id: t.string }), { primaryKey: 'id' });
const Paid = t.strict({ price: t.number });
const base = {
  tables: { orders, shops },
  events: { Paid },
  clock: () => 150,
  stateHash: true,
  projectionPast: 'recorded' as const,
};
const toCents = (row: { price: number }) => ({ ...row, price: 100 * row.price });
const migrate = { orders: { 2: toCents } };

const totals = (more = {}) =>
  groupBy({ name: 'result', of: { orders }, by: 'shop', measures: { n: sum('price') }, ...more });
const top = (more = {}) => topN({ name: 'result', of: { orders }, index: 'ranked', n: 1, ...more });
const windows = (more = {}) =>
  window({ name: 'result', of: { Paid }, every: 100, measures: { n: sum('price') }, ...more });
const pairs = (more = {}) =>
  join({
    name: 'result',
    left: { orders },
    right: { shops },
    on: ['byShop', 'primaryKey'],
    primaryKey: 'id',
    row: t.strict({ id: t.string, n: t.number }),
    select: ({ id, price }) => ({ id, n: price }),
    ...more,
  });
const revenue = (initial = 0) =>
  valueProjection({
    name: 'result',
    sources: { orders },
    value: t.number,
    initial,
    on: { changes: { orders: (n, { before, after }) => n + (after?.price ?? 0) - (before?.price ?? 0) } },
  });

/** The options of a program. Its stores are typed as those with `totals`. */
const program = (result: unknown, more = {}) => ({
  ...base,
  projections: [result as ReturnType<typeof totals>],
  ...more,
});
type Program = ReturnType<typeof program>;
type Store = ReturnType<typeof filled>;

const write: Parameters<ReturnType<typeof createStore<typeof base.tables, typeof base.events>>['transact']>[0] = (
  tx,
) => {
  tx.shops.put({ id: 'x' });
  tx.orders.put({ id: 'a', shop: 'x', price: 1, tax: 7 });
  tx.orders.put({ id: 'b', shop: 'x', price: 4, tax: 2 });
  tx.emit('Paid', { price: 5 });
};

function filled(options: Program) {
  const store = createStore(options);
  store.transact(write as never);
  return store;
}

const rowsOf = (store: Pick<Store, 'now'>) => [...store.now().result.scan()];
const imageOf = async (store: Pick<Store, 'snapshot'>) => readSnapshot(await store.snapshot().toBytes());

function newLog(options = {}) {
  const medium = new BlockMedium();
  return sharedLog(() => Promise.resolve(medium.open()), { name: 'test', ...options });
}

async function writtenLog(options: Program) {
  const log = newLog();
  await using store = await openStore({ ...options, retain: 'all', log });
  await store.transact(write as never);
  return log;
}

const byTax = ordersBy('tax');
const withDefault = (fee: number) => {
  const withFee = table(t.intersection([Order, t.strict({ fee: t.number })]), {
    primaryKey: 'id',
    fields: { fee: { default: fee } },
  });
  const fees = groupBy({ name: 'result', of: { orders: withFee }, by: 'shop', measures: { n: sum('fee') } });
  return program(fees, { tables: { orders: withFee, shops } });
};

describe('a projection whose dependencies have changed', () => {
  const fromRows: [string, Program, Program, object[]][] = [
    ['migrated rows', program(totals()), program(totals(), { migrate }), [{ n: 500 }]],
    ['another field of a measure', program(totals()), program(totals({ measures: { n: sum('tax') } })), [{ n: 9 }]],
    [
      'another kind of measure',
      program(totals({ measures: { n: min('tax') } })),
      program(totals({ measures: { n: max('tax') } })),
      [{ n: 7 }],
    ],
    [
      'another `where`',
      program(totals()),
      program(totals({ where: ({ price }: { price: number }) => price > 1 })),
      [{ n: 4 }],
    ],
    [
      'another `select`',
      program(pairs()),
      program(pairs({ select: ({ id }: { id: string }) => ({ id, n: 0 }) })),
      [{ n: 0 }, { n: 0 }],
    ],
    ['another `n`', program(top()), program(top({ n: 2 })), [{ rank: 1 }, { rank: 2 }]],
    ['another direction', program(top()), program(top({ reverse: true })), [{ row: { id: 'b' } }]],
    [
      'an index of other fields',
      program(top()),
      program(top({ of: { orders: byTax } }), { tables: { orders: byTax, shops } }),
      [{ row: { id: 'b' } }],
    ],
  ];
  const fromLog: typeof fromRows = [
    ['migrated rows, from the log', program(revenue()), program(revenue(), { migrate }), [{ value: 500 }]],
    ['another initial value', program(revenue()), program(revenue(10)), [{ value: 15 }]],
    ['longer windows', program(windows()), program(windows({ every: 200 })), [{ start: 0, n: 5 }]],
    [
      'migrated events',
      program(windows()),
      program(windows(), { events: { Paid: event(Paid, { migrate: { 2: toCents } }) } }),
      [{ n: 500 }],
    ],
  ];

  it.each([...fromRows, ...fromLog])('is rebuilt once when its log is opened: %s', async (_, before, after, rows) => {
    const log = await writtenLog(before);
    for (let n = 0; n < 2; n++) {
      await using store = await openStore({ ...after, retain: 'all', log });
      expect([store.head, rowsOf(store)]).toMatchObject([2, rows]);
      using past = await store.asOf(1);
      expect(errorOf(() => past.result).code).toBe('ProjectionStale');
      store.check();
      await store.saveSnapshot();
    }
  });

  it.each(fromRows)('is rebuilt when a snapshot is loaded: %s', async (_, before, after, rows) => {
    const snapshot = await imageOf(filled(before));
    const restored = createStore(after);
    await restored.restore(snapshot);
    await using started = await openStore({ ...after, retain: 'all', snapshot, log: newLog() });
    await using durable = await openStore({ ...after, retain: 'all', log: newLog() });
    await durable.restore(snapshot);
    for (const store of [createStore({ ...after, snapshot }), restored, started, durable]) {
      expect(rowsOf(store)).toMatchObject(rows);
      expect(store.stateHash()).toBe(restored.stateHash());
    }
  });

  it('keeps its past if a changed callback gives the same rows', async () => {
    const log = await writtenLog(program(totals()));
    await using store = await openStore({ retain: 'all', ...program(totals({ where: () => true })), log });
    expect([store.head, (await store.asOf(1)).result.get('x')?.n]).toEqual([2, 5]);
  });

  it("folds old rows with a field's original default, even if a later release changes it", async () => {
    const log = await writtenLog({ ...base, projections: [] });
    for (const fee of [1, 3]) {
      await using store = await openStore({ ...withDefault(fee), retain: 'all', log });
      expect(rowsOf(store)).toMatchObject([{ n: 2 }]);
    }
  });

  it('is rebuilt if the rows of another projection that it reads are replaced as a whole', async () => {
    const chain = (measures: object) => {
      const first = totals({ name: 'first', measures });
      const source = (first.tables as unknown as { first: typeof first.tables.result }).first;
      const result = groupBy({ name: 'result', of: { first: source }, by: 'shop', measures: { n: count() } });
      return { ...program(result), projections: [first, result] } as unknown as Program;
    };
    const [before, after] = [chain({ n: count() }), chain({ n: count(), tax: sum('tax') })];
    await using store = await openStore({ ...after, retain: 'all', log: await writtenLog(before) });
    for (const one of [store, createStore({ ...after, snapshot: await imageOf(filled(before)) })])
      expect(rowsOf(one)).toEqual([{ shop: 'x', n: 1 }]);
  });

  it('cannot be read at offsets before a migration', async () => {
    const log = await writtenLog(program(totals()));
    const options = { ...program(totals(), { migrate }), log, retain: 'all' as const };
    const stale = { code: 'ProjectionStale', projection: 'result', offset: 1 };
    await using reader = await openStore({ ...options, readOnly: true });
    expect(errorOf(() => reader.now().result)).toMatchObject(stale);
    for (let n = 0; n < 2; n++) {
      await using store = await openStore(options);
      using past = await store.asOf(1);
      expect(errorOf(() => past.result)).toMatchObject(stale);
      expect((await store.asOf(2)).result.get('x')?.n).toBe(500);
      expect((await store.batch(2)).sequences).toMatchObject({ 'memoir.dependency.since.result': 2 });
    }
    await reader.waitFor(2);
    expect(rowsOf(reader)).toMatchObject([{ n: 500 }]);
  });

  it('is rebuilt after processes with different options have written in turn', async () => {
    const log = newLog({ writers: 'many' });
    const ofTax = { ...program(totals({ measures: { n: sum('tax') } })), log, retain: 'all' as const };
    const older = await openStore({ ...program(totals()), retain: 'all', log });
    onTestFinished(() => older.close());
    await older.transact(write as never);
    await using newer = await openStore(ofTax);
    await older.transact((tx) => tx.orders.insert({ id: 'c', shop: 'x', price: 100, tax: 1 }));
    await newer.transact((tx) => tx.orders.delete('a'));
    await using next = await openStore(ofTax);
    expect(rowsOf(next)).toMatchObject([{ n: 3 }]);
  });

  it('does not resume from its old snapshot if it runs in the background', async () => {
    const source = filled({ ...base, projections: [] });
    const first = await source.project(totals());
    const snapshot = await imageOf(first);
    const migrated = createStore({
      ...base,
      migrate: { ...migrate, shops: { 2: (row: { id: string }) => row } },
      snapshot: await imageOf(source),
      lineage: source.lineage,
    });
    const second = await migrated.project(totals(), { snapshot });
    const third = await source.project(totals({ measures: { n: sum('tax') } }), { snapshot });
    expect([second, third].map((one) => one.now().result.get('x')?.n)).toEqual([500, 9]);
    expect((await imageOf(second)).rows).toBe(snapshot.rows);
    for (const store of [source, migrated]) store.close();
  });

  it('is not rebuilt by a replica, which applies the rebuild of its source store', async () => {
    const replica = openReplica(program(totals(), { migrate }));
    const snapshot = await imageOf(filled(program(totals())));
    await replica.restore(snapshot);
    replica.apply(createStore({ ...program(totals(), { migrate }), snapshot }).batch(2));
    expect(rowsOf(replica.store)).toMatchObject([{ n: 500 }]);
  });
});

describe('a projection that cannot be rebuilt', () => {
  const changed = { code: 'ProjectionStale', reason: 'DependencyChanged', projection: 'result' };

  it.each([
    ['migrated rows', program(revenue()), program(revenue(), { migrate })],
    ['other options', program(windows()), program(windows({ every: 200 }))],
  ])('is refused after %s', async (_, before, after) => {
    const snapshot = await imageOf(filled(before));
    expect(errorOf(() => createStore({ ...after, snapshot }))).toMatchObject(changed);
    await expect(createStore(after).restore(snapshot)).rejects.toMatchObject(changed);
  });

  it('is kept if `migrate` converts its table, too', async () => {
    const result = { 2: (row: { value: number }) => ({ ...row, value: 100 * row.value }) };
    const options = program(revenue(), { migrate: { ...migrate, result } });
    const store = createStore({ ...options, snapshot: await imageOf(filled(program(revenue()))) });
    store.transact((tx) => tx.orders.delete('a'));
    const snapshot = await imageOf(store);
    expect(rowsOf(createStore({ ...options, snapshot }))).toMatchObject([{ value: 400 }]);
    const again = program(revenue(), { migrate: { orders: { 2: toCents, 3: toCents }, result }, snapshot });
    expect(errorOf(() => createStore(again))).toMatchObject(changed);
  });

  it('is reported once and kept after a change that need not affect it', async () => {
    const onError = vi.fn<(error: unknown) => void>();
    let store = filled(program(windows()));
    for (let n = 0; n < 2; n++) {
      store = createStore(program(windows({ keep: 5 }), { onError, snapshot: await imageOf(store) }));
      store.transact((tx) => tx.emit('Paid', { price: 1 }));
    }
    expect([rowsOf(store), onError.mock.calls]).toMatchObject([[{ n: 7 }], [[changed]]]);
  });
});

describe('the record of dependencies', () => {
  it('ignores a new optional field, an unrelated index and the migration of another table', async () => {
    const wider = table(t.intersection([Order, t.partial({ note: t.string })]), {
      primaryKey: 'id',
      indexes: { byTax: ['tax'] },
    });
    const more = { tables: { orders: wider, shops }, migrate: { shops: { 2: (row: object) => row } } };
    const log = await writtenLog(program(totals()));
    await using store = await openStore({ retain: 'all', ...program(totals({ of: { orders: wider } }), more), log });
    expect(store.head).toBe(1);
  });

  it('is outside the state hash of stores and snapshots', async () => {
    const [one, other] = [filled(program(totals())), filled(program(totals({ where: () => true })))];
    expect(one.batch(1).sequences).not.toEqual(other.batch(1).sequences);
    const hashes = [other.stateHash(), (await imageOf(one)).stateHash, (await imageOf(other)).stateHash];
    expect(new Set(hashes)).toEqual(new Set([one.stateHash()]));
  });

  it('is renewed by `rebuild`', async () => {
    const store = filled(program(totals()));
    const ofTax = totals({ measures: { n: sum('tax') } });
    await store.rebuild(ofTax);
    store.transact((tx) => tx.orders.delete('a'));
    const snapshot = await imageOf(store);
    expect(createStore({ ...program(ofTax), snapshot }).head).toBe(3);
    expect(rowsOf(createStore({ ...program(totals()), snapshot }))).toMatchObject([{ n: 4 }]);
  });
});

describe('an index that a projection reads', () => {
  const INDEX = 'byShop';
  const Count = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' });
  const parts = { name: 'result', sources: { orders }, tables: { result: Count } };
  const indirect = (more = {}) =>
    projection({
      ...parts,
      ...more,
      on: { changes: { orders: (tx) => void tx.result.put({ id: '', n: tx.orders.count(INDEX) }) } },
    });
  const direct = projection({
    ...parts,
    on: { changes: { orders: (tx) => void tx.result.put({ id: '', n: tx.orders.count('byShop') }) } },
  });

  it.each([
    ['topN', 'ranked', () => createStore(program(top()))],
    ['join', 'byShop', () => createStore(program(pairs()))],
    ['a fold that names it', 'byShop', () => createStore(program(direct))],
    ['a fold that declares it', 'byShop', () => createStore(program(indirect({ indexes: { orders: [INDEX] } })))],
    ['a fold that has read it', 'byShop', () => filled(program(indirect()))],
  ] as const)('cannot be dropped, unlike others: %s', (_, index, create) => {
    const store = create();
    const refused = { code: 'DefinitionInvalid', message: expect.stringContaining('the projection result needs') };
    expect(errorOf(() => store.dropIndex('orders', index as never))).toMatchObject(refused);
    store.dropIndex('orders', (index === 'ranked' ? 'byShop' : 'ranked') as never);
    store.transact(write as never);
    store.check();
  });

  it('must be in the store as the projection defines it', async () => {
    const invalid = { code: 'DefinitionInvalid', message: expect.stringContaining('index ranked of orders') };
    expect(errorOf(() => createStore(program(top(), { tables: { orders: byTax } })))).toMatchObject(invalid);
    const store = createStore(program(top({ index: 'byShop' })));
    const rebuilding = store.rebuild(top());
    store.dropIndex('orders', 'ranked');
    await expect(rebuilding).rejects.toMatchObject(invalid);
    expect(errorOf(() => indirect({ indexes: { orders: ['nope'] } }))).toMatchObject({ path: 'indexes.orders' });
  });

  it('stays available to a background projection when the store drops it', async () => {
    using store = filled({ ...base, projections: [] });
    store.dropIndex('orders', 'ranked');
    expect((await store.project(top())).now().result.get(1)?.row.id).toBe('a');
  });
});
