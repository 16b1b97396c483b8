// A body reads its own events in a projection that also has sources.
import { createStore, projection, readStale, table, type Transaction } from 'memoir';
import { commandOn } from 'memoir/commands';
import { count, groupBy, pipeline, scanBy } from 'memoir/folds';
import { createFsm } from 'memoir/fsm';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import { markCommand } from '../../../src/fsm/command-encoding.js';

const Sale = z.object({ sku: z.string() });
const Price = z.object({ sku: z.string(), cents: z.int() });
const events = { Sold: Sale, Priced: Price };
const makers = table(z.object({ id: z.string() }), { primaryKey: 'id' });
const prices = table(Price.extend({ maker: z.string() }), {
  primaryKey: 'sku',
  references: { maker: { fields: ['maker'], to: () => makers, onDelete: 'cascade' } },
});
const notes = table(z.object({ id: z.int() }), { primaryKey: 'id' });
const tables = { makers, prices, notes };
const revenue = table(Price, { primaryKey: 'sku' });
const common = { name: 'revenue', sources: { prices }, events: { Sold: Sale }, tables: { revenue } };

const sold = (row: { cents: number } | undefined, price: z.infer<typeof Price>) => ({
  sku: price.sku,
  cents: (row?.cents ?? 0) + price.cents,
});
const fold = projection({
  ...common,
  on: { Sold: (tx, { data }) => void tx.revenue.put(sold(tx.revenue.get(data.sku), tx.prices.getOrThrow(data.sku))) },
});
const piped = pipeline({
  ...common,
  pipe: ({ events: all, saved, sources }) =>
    all.pipe(
      scanBy(
        saved.revenue,
        ({ data }) => data.sku,
        (row, { data }) => sold(row, sources.prices.getOrThrow(data.sku)),
      ),
    ),
});

type Tx = Transaction<typeof tables & typeof fold.tables, typeof events>;

const refusal = { code: 'ReadAfterWrite', reason: 'ReadAfterWrite', projection: 'revenue', table: 'revenue' };

function fill(tx: Tx): void {
  tx.makers.insert({ id: 'm' });
  tx.prices.insert({ sku: 'a', cents: 5, maker: 'm' });
}

function sell(tx: Tx): number | undefined {
  tx.emit('Sold', { sku: 'a' });
  return tx.revenue.get('a')?.cents;
}

const sellTwice = (tx: Tx) => [sell(tx), sell(tx)];

describe.each([
  ['fold', 'transact', fold],
  ['fold', 'transactAsync', fold],
  ['pipeline', 'transact', piped],
  ['pipeline', 'transactAsync', piped],
] as const)('a %s with a lookup table, in the body of %s', (_, method, definition) => {
  function setUp() {
    const store = createStore({ tables, events, projections: [definition], clock: () => 0 });
    store.transact(fill);
    const run = async (body: (tx: Tx) => unknown) => await store[method as 'transactAsync'](body as never);
    return { store, run };
  }

  it('includes the events so far, while the body reads the source and writes other tables', async () => {
    const { store, run } = setUp();
    const { result } = await run((tx) => [
      sell(tx),
      tx.notes.insert({ id: 1 }).id,
      tx.prices.update('a', { cents: 5 }).cents,
      sell(tx),
      readStale(tx, () => tx.revenue.size),
    ]);
    expect([result, store.now().revenue.get('a')?.cents]).toEqual([[5, 1, 5, 10, 0], 10]);
    store.check();
  });

  it('writes the same batch as a body that does not read', async () => {
    const { changes } = await setUp().run((tx) => [tx.emit('Sold', { sku: 'a' }), tx.emit('Sold', { sku: 'a' })]);
    expect((await setUp().run(sellTwice)).changes).toEqual(changes);
  });

  it('refuses the read after a write to the source, which commits without that read', async () => {
    const { store, run } = setUp();
    await run((tx) => {
      tx.prices.update('a', { cents: 7 });
      expect(() => sell(tx)).toThrow(expect.objectContaining(refusal));
    });
    expect(store.now().revenue.get('a')?.cents).toBe(7);
  });

  it.each([
    ['an update', (tx: Tx) => tx.prices.update('a', { cents: 7 })],
    ['a cascade', (tx: Tx) => tx.makers.delete('m')],
  ])('fails for %s of the source after the read', async (_case, write) => {
    const { store, run } = setUp();
    const failing = run((tx) => [sell(tx), write(tx)]);
    await expect(failing).rejects.toMatchObject(refusal);
    await expect(failing).rejects.toThrow('reads its own events in revenue, and has also written to prices');
    expect([store.head, store.now().revenue.size, (await run(sell)).result]).toEqual([1, 0, 5]);
  });

  it('allows a write to the source after reads that have needed no event', async () => {
    const { store, run } = setUp();
    await run((tx) => {
      tx.revenue.get('a');
      tx.emit('Sold', { sku: 'a' });
      readStale(tx, () => tx.revenue.get('a'));
      tx.prices.update('a', { cents: 7 });
    });
    expect(store.now().revenue.get('a')?.cents).toBe(7);
  });
});

it('transactAsync runs again if a row that the folds have looked up changes', async () => {
  const store = createStore({ tables, events, projections: [fold] });
  store.transact(fill);
  const seen: unknown[] = [];
  const [read, written] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const running = store.transactAsync(async (tx) => {
    seen.push(sell(tx as never));
    read.resolve();
    await written.promise;
  });
  await read.promise;
  store.transact((tx) => tx.prices.update('a', { cents: 7 }));
  written.resolve();
  await running;
  expect([seen, store.now().revenue.get('a')?.cents]).toEqual([[5, 7], 7]);
});

describe('if the source belongs to another projection', () => {
  const listed = projection({
    name: 'listed',
    events: { Priced: Price },
    tables: { prices: revenue },
    on: { Priced: (tx, { data }) => void tx.prices.put(data) },
  });
  const reader = projection({
    ...common,
    sources: listed.tables,
    on: { Sold: (tx, { data }) => void tx.revenue.put(sold(tx.revenue.get(data.sku), tx.prices.getOrThrow(data.sku))) },
  });
  const price = (tx: Tx): void => void tx.emit('Priced', { sku: 'a', cents: 5 });

  it('the body reads its own events, unless it also has input for that projection', () => {
    const store = createStore({ events, projections: [listed, reader] });
    store.transact(price as never);
    expect(store.transact(sellTwice as never).result).toEqual([5, 10]);
    for (const steps of [
      [price, sell],
      [sell, price],
    ])
      expect(() => store.transact((tx) => steps.map((step) => step(tx as never)))).toThrow('has also emitted Priced');
  });
});

describe('if rows of a source expire in the transaction', () => {
  const offers = table(z.object({ id: z.int(), sku: z.string(), until: z.int() }), {
    primaryKey: 'id',
    expires: 'until',
  });
  const open = groupBy({ name: 'open', of: { offers }, by: 'sku', measures: { n: count() } });
  /** Each sale adds the number of open offers. The end of an offer resets the sum. */
  const reader = projection({
    ...common,
    sources: { offers, ...open.tables },
    on: {
      changes: { offers: (tx, { before }) => void (before && tx.revenue.delete(before.sku)) },
      Sold: (tx, { data: { sku } }) =>
        void tx.revenue.put(sold(tx.revenue.get(sku), { sku, cents: tx.open.getOrThrow(sku).n })),
    },
  });

  it.each([
    ['transact', 'transactions'],
    ['transact', 'timer'],
    ['transactAsync', 'transactions'],
  ] as const)('the body of %s reads the rows that it commits (expiry: %s)', async (method, expiry) => {
    let now = 0;
    using store = createStore({ tables: { offers }, events, projections: [open, reader], expiry, clock: () => now });
    store.transact((tx) => [1e4, 1e6, 1e6].map((until, id) => tx.offers.insert({ id, sku: 'a', until })));
    expect(store.transact(sell as never).result).toBe(3);
    now = 2e4;
    const { result } = await store[method as 'transactAsync'](sellTwice as never);
    expect([result, store.now().revenue.get('a')?.cents]).toEqual([[2, 4], 4]);
    store.check();
  });
});

it('the read is rejected in an entry of 0.14, and accepted after the switch of the rules', () => {
  const command = commandOn({ ...tables, ...fold.tables }, events);
  const commands = { fill: command(z.null(), fill), sell: command(z.null(), sell) };
  using fsm = createFsm({ tables, events, projections: [fold], commands });
  const propose = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
  propose(markCommand(fsm.encode('fill', null), 2));
  expect(propose(fsm.encode('sell', null))).toMatchObject({ status: 'rejected', code: 'OptionInvalid' });
  for (const data of fsm.setupEntries({ upgrade: true })) propose(data);
  expect(propose(fsm.encode('sell', null))).toMatchObject({ status: 'accepted', value: 5 });
});
