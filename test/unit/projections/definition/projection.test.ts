import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import {
  createStore,
  openStore,
  projection,
  readStale,
  readSnapshot,
  table,
  valueProjection,
} from '../../../../src/entries/index.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { base, debts, events, orders, paid, totals } from '../../../support/stores/order-projections.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { openAsRollbacks } from '../../../support/stores/omissions.js';

openAsRollbacks();

const projections = [debts(), totals(), paid()] as const;
const make = () => createStore({ tables: base, events, projections });
const order = (id: string, customer: string, cents: number) => ({ id, customer, cents });

const counts = table(t.strict({ id: t.string, n: t.number }), { primaryKey: 'id' });
/** A projection with one table, `name`, of the changes of one other table. */
const projectionOf = (name: string, source: string, sourceTable: unknown = orders) => {
  const options = {
    name,
    sources: { [source]: sourceTable },
    tables: { [name]: counts },
    on: { changes: { [source]: () => {} } },
  };
  return projection(options as unknown as Parameters<typeof projection>[0]);
};

describe('projection', () => {
  it.each([
    [{ name: '' }, 'name'],
    [{ version: 0 }, 'version'],
    [{ from: 'rows?' }, 'from'],
    [{ from: 'rows', events: { Paid: events.Paid }, on: { Paid: () => {} } }, 'from'],
    [{ tables: {} }, 'tables'],
    [{ tables: { orders } }, 'tables.orders'],
    [{ sources: { orders: {} } }, 'sources.orders'],
    [{ on: {} }, 'on'],
    [{ on: { Paid: () => {} } }, 'on.Paid'],
    [{ on: { changes: { others: () => {} } } }, 'on.changes.others'],
    [{ on: { changes: { orders: 5 } } }, 'on.changes.orders'],
    [{ events: { changes: events.Paid } }, 'events.changes'],
    [{ mode: 'sync' }, 'mode'],
  ])('rejects %j', (invalid, path) => {
    const valid = { name: 'p', sources: { orders }, tables: { p: counts }, on: { changes: { orders: () => {} } } };
    expect(() => projection({ ...valid, ...invalid } as never)).toThrow(
      expect.objectContaining({ code: 'DefinitionInvalid', path }) as Error,
    );
  });

  it('rejects an initial value that does not match the codec', () => {
    const options = {
      name: 'v',
      sources: { orders },
      value: t.number,
      initial: 'x',
      on: { changes: { orders: () => 1 } },
    };
    expect(() => valueProjection(options as never)).toThrow(expect.objectContaining({ path: 'initial' }) as Error);
  });
});

describe('the projections option of a store', () => {
  it.each<[string, unknown, string]>([
    ['the same projection twice', [totals(), totals()], 'projections.1'],
    ['an object that projection() did not create', [{ name: 'totals' }], 'projections.0'],
    ['a table that the store already has', [projectionOf('orders', 'others')], 'projections.0'],
    ['a table with a reserved name', [projectionOf('offset', 'orders')], 'tables.offset'],
    ['a source that the store does not have', [debts()], 'projections.0.sources.totals'],
    [
      'a source that is another table of the same name',
      [projectionOf('n', 'orders', counts)],
      'projections.0.sources.orders',
    ],
    ['a number', 5, 'projections'],
  ])('rejects %s', (_, invalid, path) => {
    const create = () => createStore({ tables: base, events, projections: invalid as never });
    expect(create).toThrow(expect.objectContaining({ code: 'DefinitionInvalid', path }) as Error);
  });

  it('rejects projections that depend on each other, and events that the store does not have', () => {
    const cycle = [projectionOf('a', 'b', counts), projectionOf('b', 'a', counts)];
    expect(() => createStore({ tables: base, projections: cycle })).toThrow('a → b → a');
    expect(() => createStore({ tables: base, projections: [paid()] })).toThrow('has none');
  });
});

describe('projections of a store', () => {
  it('are updated in the batch of the transaction, whatever the order of their definitions', () => {
    const store = make();
    const batch = store.transact((tx) => {
      tx.orders.insert(order('o1', 'ada', 30));
      tx.emit('Paid', { customer: 'ada', cents: 10 });
      return readStale(tx, () => tx.totals.size);
    });
    // The body sees projections as they were before the transaction.
    expect(batch.result).toBe(0);
    expect(batch.changes.map(({ table: name, kind }) => `${name} ${kind}`)).toEqual([
      'orders insert',
      'totals insert',
      'debts insert',
      'paid insert',
    ]);
    expect(store.now().debts.get('ada')).toEqual({ customer: 'ada', cents: 20, draws: 1 });
    expect(store.read(paid().read)).toEqual({ cents: 10, at: batch.appended === false ? 0 : batch.at });
    expect(store.asOf(0).totals.size).toBe(0);
    store.check();
  });

  it('appear in streams, live queries, diffs and histories like other tables', () => {
    const store = make();
    const [changed, best]: [unknown[], unknown[]] = [[], []];
    store.changes({ tables: ['totals'] }).subscribe(({ changes }) => changed.push(changes.map(({ after }) => after)));
    store.live((db) => db.totals.last('byCents')?.customer).subscribe((customer) => best.push(customer));
    store.transact((tx) => tx.orders.insert(order('o1', 'ada', 30)));
    store.transact((tx) => tx.emit('Paid', { customer: 'bob', cents: 10 }));
    store.transact((tx) => tx.orders.insert(order('o2', 'bob', 40)));
    expect(changed).toEqual([[{ customer: 'ada', cents: 30, orders: 1 }], [{ customer: 'bob', cents: 40, orders: 1 }]]);
    expect(best).toEqual([undefined, 'ada', 'bob']);
    expect(store.history('totals', 'bob').map(({ offset }) => offset)).toEqual([3]);
    expect(store.diff(0, 3).filter(({ table: name }) => name === 'totals')).toHaveLength(2);
  });

  it('roll back the transaction if a fold throws', () => {
    const store = make();
    store.transact((tx) => tx.orders.insert(order('o1', 'ada', 30)));
    const insertPoison = () =>
      store.transact((tx) => {
        tx.orders.insert(order('o2', 'bob', 1));
        tx.orders.insert(order('o3', 'poison', 1));
      });
    expect(insertPoison).toThrow(
      expect.objectContaining({ code: 'ProjectionFailed', projection: 'totals', table: 'orders', offset: 2 }) as Error,
    );
    expect(insertPoison).toThrow('totals cannot fold the insert of orders "o3" in batch 2: poison');
    expect([store.head, store.now().orders.size, store.now().totals.size]).toEqual([1, 1, 1]);
    expect(() => store.with((tx) => tx.orders.insert(order('o3', 'poison', 1)))).toThrow('poison');
    const { changes } = store.with((tx) => tx.orders.delete('o1'));
    expect(changes.map(({ table: name }) => name)).toEqual(['orders', 'totals', 'debts']);
    store.check();
  });

  it('reject constraint violations in folds, async folds, and writes by transactions', () => {
    const storeWith = (fold: (tx: { insert(row: unknown): unknown }) => unknown) =>
      createStore({
        tables: base,
        projections: [
          projection({
            name: 'p',
            sources: { orders },
            tables: { p: counts },
            on: { changes: { orders: (tx) => fold(tx.p as never) as never } },
          }),
        ],
      });
    const insert = (store: ReturnType<typeof storeWith>) => () =>
      store.transact((tx) => tx.orders.insert(order(`o${store.head}`, 'ada', 1)));
    const duplicates = storeWith((rows) => rows.insert({ id: 'x', n: 1 }));
    insert(duplicates)();
    expect(insert(duplicates)).toThrow(
      expect.objectContaining({ cause: expect.objectContaining({ code: 'UniqueViolation' }) as Error }) as Error,
    );
    expect(insert(storeWith(async () => Promise.resolve()))).toThrow(
      expect.objectContaining({ code: 'ImpureFold', projection: 'p', offset: 1 }) as Error,
    );
    // @ts-expect-error only folds write the tables of a projection
    expect(() => make().transact((tx) => tx.totals.insert({ customer: 'x', cents: 1, orders: 1 }))).toThrow(TypeError);
    expect(() => make().transact((tx) => tx.nextId('memoir.projection.totals'))).toThrow('memoir.');
  });

  it('give a fold the same random numbers each time it runs', () => {
    const randomSum = () =>
      valueProjection({
        name: 'randomSum',
        sources: { orders },
        value: t.number,
        initial: 0,
        on: { changes: { orders: (_value, _change, _batch, tx) => tx.random() + (tx.at - tx.at) } },
      });
    const store = createStore({ tables: base, clock: () => 5, projections: [randomSum()] });
    store.transact((tx) => {
      tx.random();
      tx.orders.insert(order('o1', 'ada', 1));
    });
    const value = store.read(randomSum().read);
    expect(value).toBeGreaterThan(0);
    return expect(store.rebuild(randomSum())).resolves.toMatchObject({ changes: [] });
  });
});

describe('projections of a store on a log', () => {
  const openWith = async <const P extends readonly unknown[]>(medium: MemoryMedium, list: P) =>
    openStore({
      tables: base,
      events,
      log: medium.plan(),
      projections: list as never,
      projectionPast: 'recorded',
    }) as unknown as ReturnType<typeof openAll>;
  const openAll = async (medium: MemoryMedium) => openStore({ tables: base, events, log: medium.plan(), projections });

  it('are built from the log when they are added, and rebuilt when their version changes', async () => {
    const medium = new MemoryMedium();
    const bare = await openStore({ tables: base, events, log: medium.plan() });
    for (let i = 0; i < 5; i++) await bare.transact((tx) => tx.orders.insert(order(`o${i}`, 'ada', i)));
    await bare.transact((tx) => tx.emit('Paid', { customer: 'ada', cents: 3 }));
    await bare.close();

    const store = await openAll(medium);
    expect(store.head).toBe(9);
    expect(store.now().totals.get('ada')).toEqual({ customer: 'ada', cents: 10, orders: 5 });
    // debts is derived from totals, which its build folds again from the first batch on.
    expect(store.now().debts.get('ada')).toEqual({ customer: 'ada', cents: 7, draws: 15 });
    await store.close();

    const changed = await openWith(medium, [debts(), totals(2, 100), paid()]);
    expect(await changed.batch(10)).toMatchObject({ meta: { projection: 'totals', version: 2 } });
    expect(changed.now().totals.get('ada')?.cents).toBe(1000);
    expect((await changed.asOf(9)).totals.get('ada')?.cents).toBe(10);
    await changed.close();
    const reopened = await openWith(medium, [debts(), totals(2, 100), paid()]);
    expect(reopened.head).toBe(10);
    reopened.check();
    await reopened.close();
  });

  it('are loaded from a snapshot, unless their version differs and only the log could rebuild them', async () => {
    const medium = new MemoryMedium();
    const store = await openAll(medium);
    await store.transact((tx) => tx.orders.insert(order('o1', 'ada', 1)));
    const snapshot = await readSnapshot(await store.snapshot().toBytes());
    await store.close();
    expect(createStore({ tables: base, events, projections, snapshot }).now().totals.size).toBe(1);
    const stale = () => createStore({ tables: base, events, projections: [paid(2)], snapshot });
    expect(stale).toThrow(expect.objectContaining({ code: 'ProjectionStale', projection: 'paid' }) as Error);
    // A projection that needs only the current rows is built from them.
    const built = createStore({ tables: base, events, projections: [totals(3, 7)], snapshot });
    expect(built.now().totals.get('ada')?.cents).toBe(7);
    await expect(built.restore(snapshot)).rejects.toMatchObject({ code: 'ProjectionStale' });
    expect(built.now().totals.get('ada')?.cents).toBe(7);
  });

  it('are rebuilt if the snapshot was made by a store without them', async () => {
    const medium = new MemoryMedium();
    const store = await openWith(medium, [totals(), paid()]);
    await store.transact((tx) => tx.orders.insert(order('o1', 'ada', 7)));
    await store.close();
    const without = await openWith(medium, []);
    await without.transact((tx) => tx.orders.insert(order('o2', 'ada', 5)));
    await without.saveSnapshot();
    const snapshot = await readSnapshot(await without.snapshot().toBytes());
    await without.close();

    const built = createStore({ tables: base, events, projections: [totals()], snapshot });
    expect(built.now().totals.get('ada')?.cents).toBe(12);
    const stale = () => createStore({ tables: base, events, projections: [paid()], snapshot });
    expect(stale).toThrow(expect.objectContaining({ code: 'ProjectionStale', projection: 'paid' }) as Error);
    await expect(built.restore(snapshot)).rejects.toMatchObject({ code: 'ProjectionStale', projection: 'totals' });
    const reopened = await openWith(medium, [totals()]);
    expect(reopened.now().totals.get('ada')?.cents).toBe(12);
    await reopened.close();
  });
});

describe('projections of a state machine', () => {
  it('are the same on every node, and after a snapshot is restored', async () => {
    const command = commandOn(base);
    const node = () =>
      createFsm({
        tables: base,
        projections: [totals()],
        commands: {
          order: command(
            t.strict({ id: t.string, customer: t.string, cents: t.Int }),
            (tx, row) => void tx.orders.put(row),
          ),
        },
      });
    const [one, two] = [node(), node()];
    const entry = (index: number, customer: string) => ({
      index,
      term: 1,
      data: one.encode('order', { id: `o${index}`, customer, cents: index as t.Int }, { at: index }),
    });
    for (const index of [1, 2, 5]) for (const fsm of [one, two]) fsm.apply(entry(index, 'ada'));
    expect(one.apply(entry(6, 'poison'))).toMatchObject({ status: 'rejected' });
    two.apply(entry(6, 'poison'));
    expect(one.store.now().totals.get('ada')).toEqual({ customer: 'ada', cents: 8, orders: 3 });
    expect(one.stateHash()).toBe(two.stateHash());
    const three = node();
    await three.restore(one.snapshot().persist());
    expect(three.stateHash()).toBe(one.stateHash());
    for (const fsm of [one, three]) fsm.apply(entry(9, 'bob'));
    expect(three.stateHash()).toBe(one.stateHash());
  });
});
