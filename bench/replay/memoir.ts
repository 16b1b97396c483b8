import { setTimeout } from 'node:timers/promises';

import { createStore, openStore, projection, table, type Fold, type StoreWith } from 'memoir';
import { pipeline, scanBy } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';
import * as z from 'zod';

import {
  events,
  Order,
  orderOf,
  ORDERS,
  Revenue,
  transactionOf,
  withPayment,
  type Replayed,
  type ShopEvent,
} from './shop.js';

const IN_FLIGHT = 1000;

const orders = table(Order, { primaryKey: 'id', indexes: { byCustomer: ['customer'], byStatus: ['status'] } });
const counts = table(z.object({ id: z.string(), count: z.number(), last: z.string() }), { primaryKey: 'id' });
const counted = { activity: counts, funnel: counts };

function count(tx: Fold<typeof counted, Record<never, never>>, { type, data }: ShopEvent): void {
  tx.activity.put({ id: data.customer, count: (tx.activity.get(data.customer)?.count ?? 0) + 1, last: data.order });
  tx.funnel.put({ id: type, count: (tx.funnel.get(type)?.count ?? 0) + 1, last: data.order });
}

/** Adds two derived rows to each batch of the log. */
const counters = projection({
  name: 'counters',
  events,
  tables: counted,
  on: { Placed: count, ItemAdded: count, Paid: count, Shipped: count, Delivered: count, Refunded: count },
});

const revenue = {
  name: 'revenue',
  events: { Paid: events.Paid, Refunded: events.Refunded },
  tables: { revenue: table(Revenue, { primaryKey: 'customer', indexes: { byNet: ['net'] } }) },
} as const;

const asFolds = projection({
  ...revenue,
  on: {
    Paid: (tx, event) => void tx.revenue.put(withPayment(tx.revenue.get(event.data.customer), event)),
    Refunded: (tx, event) => void tx.revenue.put(withPayment(tx.revenue.get(event.data.customer), event)),
  },
});

const asPipeline = pipeline({
  ...revenue,
  pipe: ({ events: payments, saved }) => payments.pipe(scanBy(saved.revenue, ({ data }) => data.customer, withPayment)),
});

const definitions = { tables: { orders }, events, projections: [counters] } as const;

const open = (dir: string) => openStore({ ...definitions, log: fileLog({ dir }) });
const create = () => createStore(definitions);

type Shop = ReturnType<typeof create> | Awaited<ReturnType<typeof open>>;

async function fill(store: StoreWith<typeof definitions.tables, typeof events>, transactions: number): Promise<void> {
  await store.transact((tx) => {
    for (let n = 0; n < ORDERS; n++) tx.orders.insert(orderOf(n));
  });
  let next = 0;
  const client = async (): Promise<void> => {
    for (let n = next++; n < transactions; n = next++) {
      const { event, amount, meta } = transactionOf(n);
      await store.transact(
        (tx) => {
          tx.orders.update(event.data.order, { status: event.type, total: amount, updatedAt: tx.at });
          tx.emit(event.type, event.data);
        },
        { meta },
      );
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, client));
}

export async function writeMemoir(dir: string, transactions: number): Promise<void> {
  await using store = await open(dir);
  await fill(store, transactions);
  await store.saveSnapshot();
}

export async function replayFolder(dir: string, isPipeline: boolean): Promise<Replayed> {
  await using store = await open(dir);
  return await replay(store, isPipeline);
}

export async function replayMemory(transactions: number, isPipeline: boolean): Promise<Replayed> {
  using store = create();
  await fill(store, transactions);
  await untilIdle();
  return await replay(store, isPipeline);
}

/** A store encodes its older batches in the background. */
async function untilIdle(): Promise<void> {
  for (;;) {
    const before = performance.eventLoopUtilization();
    await setTimeout(50);
    if (performance.eventLoopUtilization(before).utilization < 0.3) return;
  }
}

async function replay(store: Shop, isPipeline: boolean): Promise<Replayed> {
  // Sort the store's own indexes now, which it would otherwise do during the build.
  store.read((db) => [
    db.orders.first(),
    db.orders.first('byCustomer'),
    db.orders.first('byStatus'),
    db.activity.first(),
  ]);
  const begin = performance.now();
  const built = await store.project(isPipeline ? asPipeline : asFolds);
  built.read((db) => [db.revenue.first(), db.revenue.first('byNet')]);
  return { ms: performance.now() - begin, rows: built.read((db) => [...db.revenue.scan('byNet')]) };
}
