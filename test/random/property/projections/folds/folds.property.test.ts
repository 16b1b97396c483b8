/**
 * Runs random transactions on two tables and an event, some of which are rolled back. After each one, every predefined
 * fold is compared with the result of a loop over all rows and batches. At the end, each is rebuilt from the current
 * rows.
 */
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { createStore, table } from '../../../../../src/entries/index.js';
import { average, count, groupBy, join, max, min, sum, topN, window } from '../../../../../src/entries/folds.js';
import { runs } from '../../../../support/setup/runs.js';

const Order = t.strict({ id: t.string, customer: t.string, kind: t.string, cents: t.number, tags: t.array(t.string) });
const orders = table(Order, {
  primaryKey: 'id',
  indexes: { byCustomer: ['customer'], byTag: { each: 'tags' }, byCents: ['kind', 'cents'] },
});
const customers = table(t.strict({ id: t.string, tag: t.string, city: t.string }), {
  primaryKey: ['id'],
  indexes: { byTag: ['tag'] },
});
const Paid = t.strict({ cents: t.number });
const tables = { orders, customers };

const projections = [
  groupBy({
    name: 'spending',
    of: { orders },
    by: ['customer', 'kind'],
    where: ({ cents }) => cents !== 3,
    measures: { orders: count(), cents: sum('cents'), mean: average('cents'), least: min('cents'), last: max('id') },
    indexes: { byCents: ['cents'] },
  }),
  groupBy({ name: 'kinds', of: { orders }, by: 'kind', measures: { first: min('customer') } }),
  join({
    name: 'owners',
    left: { orders },
    right: { customers },
    on: ['byCustomer', 'primaryKey'],
    row: t.strict({ order: t.string, city: t.string }),
    primaryKey: 'order',
    indexes: { byCity: ['city'] },
    select: (order, { city }) => ({ order: order.id, city }),
  }),
  join({
    name: 'tagged',
    left: { customers },
    right: { orders },
    on: ['byTag', 'byTag'],
    row: t.strict({ who: t.string, what: t.string, cents: t.number }),
    primaryKey: ['who', 'what'],
    select: ({ id }, order) => ({ who: id, what: order.id, cents: order.cents }),
  }),
  topN({ name: 'largest', of: { orders }, index: 'byCents', n: 2, by: ['kind'], reverse: true }),
  topN({ name: 'first', of: { customers }, index: 'byTag', n: 3 }),
  window({
    name: 'minutes',
    of: { Paid },
    every: 10,
    keep: 3,
    measures: {
      payments: count(),
      cents: sum('cents'),
      mean: average('cents'),
      least: min('cents'),
      most: max('cents'),
    },
  }),
] as const;
const open = () => {
  let now = 0;
  const store = createStore({ tables, events: { Paid }, projections, clock: () => now });
  return { store, advance: (ms: number) => void (now += ms) };
};
type FoldStore = ReturnType<typeof open>['store'];
type Row = t.TypeOf<typeof Order>;

const groupRows = (keyOf: (row: Row) => string) => (rows: readonly Row[]) => {
  const groups = new Map<string, Row[]>();
  for (const row of rows) groups.set(keyOf(row), [...(groups.get(keyOf(row)) ?? []), row]);
  return [...groups].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, group]) => group);
};
const total = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0);
const least = <A>(values: readonly A[]) => values.reduce((a, b) => (b < a ? b : a));
const most = <A>(values: readonly A[]) => values.reduce((a, b) => (b > a ? b : a));

/** The expected rows of all projections. */
function expectedRows(store: FoldStore): unknown {
  const db = store.now();
  const [all, persons] = [[...db.orders.scan()], [...db.customers.scan()]];
  const payments = Array.from({ length: store.head }, (_, i) => store.batch(i + 1)).flatMap(({ at, events }) =>
    events.map(({ data }) => ({ start: Math.floor(at / 10) * 10, cents: data.cents })),
  );
  const newest = Math.max(...payments.map(({ start }) => start));
  const starts = [...new Set(payments.map(({ start }) => start))]
    .sort((a, b) => a - b)
    .filter((start) => start > newest - 30);
  return {
    spending: groupRows(({ customer, kind }) => `${customer} ${kind}`)(all.filter(({ cents }) => cents !== 3)).map(
      (rows) => ({
        customer: rows[0]!.customer,
        kind: rows[0]!.kind,
        orders: rows.length,
        cents: total(rows.map(({ cents }) => cents)),
        mean: total(rows.map(({ cents }) => cents)) / rows.length,
        least: least(rows.map(({ cents }) => cents)),
        last: most(rows.map(({ id }) => id)),
      }),
    ),
    kinds: groupRows(({ kind }) => kind)(all).map((rows) => ({
      kind: rows[0]!.kind,
      first: least(rows.map(({ customer }) => customer)),
    })),
    owners: all.flatMap(({ id, customer }) => {
      const owner = persons.find((one) => one.id === customer);
      return owner === undefined ? [] : [{ order: id, city: owner.city }];
    }),
    tagged: persons.flatMap(({ id, tag }) =>
      all.filter(({ tags }) => tags.includes(tag)).map((order) => ({ who: id, what: order.id, cents: order.cents })),
    ),
    largest: groupRows(({ kind }) => kind)(all).flatMap((rows) =>
      [...rows]
        .sort((a, b) => b.cents - a.cents || (a.id < b.id ? 1 : -1))
        .slice(0, 2)
        .map((row, i) => ({ kind: row.kind, rank: i + 1, row })),
    ),
    first: [...persons]
      .sort((a, b) => (`${a.tag} ${a.id}` < `${b.tag} ${b.id}` ? -1 : 1))
      .slice(0, 3)
      .map((row, i) => ({ rank: i + 1, row })),
    minutes: starts.map((start) => {
      const cents = payments.filter((one) => one.start === start).map((one) => one.cents);
      const sums = { payments: cents.length, cents: total(cents), mean: total(cents) / cents.length };
      return { start, ...sums, least: least(cents), most: most(cents) };
    }),
  };
}

function actualRows(store: FoldStore): unknown {
  const { spending, kinds, owners, tagged, largest, first, minutes } = store.now();
  const all: Readonly<Record<string, { scan(): Iterable<unknown> }>> = {
    spending,
    kinds,
    owners,
    tagged,
    largest,
    first,
    minutes,
  };
  return Object.fromEntries(Object.entries(all).map(([name, one]) => [name, [...one.scan()]]));
}

const word = (...words: readonly string[]) => fc.constantFrom(...words);
const statement = fc.oneof(
  fc.record({
    putOrder: fc.record({
      id: word('o1', 'o2', 'o3', 'o4', 'o5'),
      customer: word('a', 'b', 'c'),
      kind: word('x', 'y'),
      cents: fc.integer({ min: 0, max: 5 }),
      tags: fc.uniqueArray(word('r', 's', 't'), { maxLength: 2 }),
    }),
  }),
  // Keeps the join keys, so that joins check whether they can skip the change.
  fc.record({ reprice: word('o1', 'o2', 'o3', 'o4', 'o5'), cents: fc.integer({ min: 0, max: 5 }) }),
  fc.record({ move: word('a', 'b', 'c', 'd'), city: word('p', 'q') }),
  fc.record({ removeOrder: word('o1', 'o2', 'o3', 'o4', 'o5') }),
  fc.record({
    putCustomer: fc.record({ id: word('a', 'b', 'c', 'd'), tag: word('r', 's', 't'), city: word('p', 'q') }),
  }),
  fc.record({ removeCustomer: word('a', 'b', 'c', 'd') }),
  fc.record({ pay: fc.integer({ min: -3, max: 9 }), advance: fc.nat(15) }),
);
const transaction = fc.record({
  statements: fc.array(statement, { minLength: 1, maxLength: 4 }),
  isAborted: fc.boolean(),
});

it('predefined folds equal a loop over all rows and batches', async () => {
  await fc.assert(
    fc.property(fc.array(transaction, { minLength: 1, maxLength: 40, size: 'max' }), async (transactions) => {
      const { store, advance } = open();
      for (const { statements, isAborted } of transactions) {
        for (const one of statements) if ('advance' in one) advance(one.advance);
        const run = () =>
          store.transact((tx) => {
            for (const one of statements) {
              if ('putOrder' in one) tx.orders.put(one.putOrder);
              else if ('removeOrder' in one) tx.orders.delete(one.removeOrder);
              else if ('putCustomer' in one) tx.customers.put(one.putCustomer);
              else if ('removeCustomer' in one) tx.customers.delete([one.removeCustomer]);
              else if ('reprice' in one)
                void (tx.orders.has(one.reprice) && tx.orders.update(one.reprice, { cents: one.cents }));
              else if ('move' in one)
                void (tx.customers.has([one.move]) && tx.customers.update([one.move], { city: one.city }));
              else tx.emit('Paid', { cents: one.pay });
            }
            if (isAborted) throw new RangeError('abort');
          });
        if (isAborted) expect(run).toThrow(RangeError);
        else run();
        expect(actualRows(store)).toEqual(expectedRows(store));
      }
      store.check();
      if (store.head === 0) return;
      for (const one of projections.slice(0, 6)) {
        const { changes } = await store.rebuild(one as (typeof projections)[0]);
        expect(changes).toEqual([]);
      }
    }),
    { numRuns: runs(60) },
  );
});
