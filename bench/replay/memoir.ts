import { openStore, projection, table, type Fold } from 'memoir';
import { fileLog } from 'memoir/log/file';
import * as z from 'zod';

import type { Mode } from '../harness/mode.js';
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

const revenue = projection({
  name: 'revenue',
  events: { Paid: events.Paid, Refunded: events.Refunded },
  tables: { revenue: table(Revenue, { primaryKey: 'customer', indexes: { byNet: ['net'] } }) },
  on: {
    Paid: (tx, event) => void tx.revenue.put(withPayment(tx.revenue.get(event.data.customer), event)),
    Refunded: (tx, event) => void tx.revenue.put(withPayment(tx.revenue.get(event.data.customer), event)),
  },
});

function open(dir: string, mode: Mode) {
  return openStore({
    tables: { orders },
    events,
    projections: [counters],
    log: fileLog({ dir }),
    mode,
  });
}

export async function writeMemoir(dir: string, transactions: number): Promise<void> {
  await using store = await open(dir, 'production');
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
  await store.saveSnapshot();
}

export async function replayMemoir(dir: string, mode: Mode): Promise<Replayed> {
  await using store = await open(dir, mode);
  // Sort the store's own indexes now, which it would otherwise do during the build.
  store.read((db) => [
    db.orders.first(),
    db.orders.first('byCustomer'),
    db.orders.first('byStatus'),
    db.activity.first(),
  ]);
  const begin = performance.now();
  const built = await store.project(revenue);
  built.read((db) => [db.revenue.first(), db.revenue.first('byNet')]);
  return { ms: performance.now() - begin, rows: built.read((db) => [...db.revenue.scan('byNet')]) };
}
