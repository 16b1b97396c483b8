import { z } from 'zod';

import { event, table, valueProjection, type DurableStore } from '../../../src/entries/index.js';

export const Order = z.object({ id: z.int(), net: z.number(), tax: z.number() });
export type Order = z.infer<typeof Order>;
export const orders = table(Order, { primaryKey: 'id' });
export const events = { Refunded: event(z.object({ net: z.number() }), { personal: [] }) };

export const net = (order: Order): number => order.net;
export const gross = (order: Order): number => order.net + order.tax;

export const revenue = (amount = net, { version = 1, fee = 0, source = orders, keepRows = false } = {}) =>
  valueProjection({
    name: 'revenue',
    version,
    keepRows,
    sources: { orders: source },
    events,
    value: z.number(),
    initial: 0,
    on: {
      changes: {
        orders: (sum, { before, after }) => sum + (after ? amount(after) : 0) - (before ? amount(before) : 0),
      },
      Refunded: (sum, { data }) => sum - data.net - fee,
    },
  });

type OrderStore = Pick<DurableStore<{ orders: typeof orders }>, 'transact' | 'read'>;

/** Inserts orders with a net amount of 100, and a tax of 20. */
export async function insertOrders(given: object, batches: number, perBatch = 1): Promise<void> {
  const store = given as OrderStore;
  let id = store.read((db) => db.orders.last()?.id ?? 0);
  const insert = () =>
    store.transact((tx) => {
      for (let left = perBatch; left > 0; left--) tx.orders.insert({ id: ++id, net: 100, tax: 20 });
    });
  await Promise.all(Array.from({ length: batches }, insert));
}

/** Appends empty batches up to an offset. */
export async function padLog(given: object, head: number): Promise<void> {
  const store = given as DurableStore<{ orders: typeof orders }>;
  const append = () => store.transact(() => undefined, { evenEmpty: true });
  while (store.head < head) await Promise.all(Array.from({ length: Math.min(5000, head - store.head) }, append));
}

/** Drops the first segments of a folder. Their files stay for a minute, unless `log.compact` follows. */
export async function deleteHistory(given: object): Promise<void> {
  const store = given as DurableStore<{ orders: typeof orders }>;
  for (let snapshots = 0; snapshots < 2; snapshots++) {
    await insertOrders(store, 1);
    store.compact(store.head);
    await store.saveSnapshot();
  }
}
