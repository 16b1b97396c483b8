// The log of a shop. Each transaction has metadata, updates an order, and emits one of six events.

import { createHash } from 'node:crypto';

import * as z from 'zod';

export const ORDERS = 20_000;
const CUSTOMERS = 10_000;

const about = { order: z.string(), customer: z.string() };

export const events = {
  Placed: z.object({ ...about, channel: z.enum(['web', 'app']) }),
  ItemAdded: z.object({ ...about, item: z.object({ sku: z.string(), quantity: z.number() }) }),
  Paid: z.object({ ...about, amount: z.number(), method: z.enum(['card', 'bank']) }),
  Shipped: z.object({ ...about, carrier: z.string(), tracking: z.string() }),
  Delivered: z.object({ ...about, signedBy: z.string().optional() }),
  Refunded: z.object({ ...about, amount: z.number(), reason: z.string() }),
};

type EventType = keyof typeof events;
export type ShopEvent = { [T in EventType]: { type: T; data: z.infer<(typeof events)[T]> } }[EventType];
export type Payment = Extract<ShopEvent, { type: 'Paid' | 'Refunded' }>;

export const Order = z.object({
  id: z.string(),
  customer: z.string(),
  status: z.enum(Object.keys(events)),
  total: z.number(),
  city: z.string(),
  updatedAt: z.number(),
  tags: z.array(z.string()),
});

export const Revenue = z.object({ customer: z.string(), net: z.number(), count: z.number() });
export type Revenue = z.infer<typeof Revenue>;

export interface Replayed {
  readonly ms: number;
  readonly rows: Iterable<Revenue>;
}

export function orderOf(n: number): z.infer<typeof Order> {
  const customer = `customer-${n % CUSTOMERS}`;
  const tags = ['retail', `t${n % 9}`];
  return { id: `order-${n}`, customer, status: 'Placed', total: 0, city: `city-${n % 500}`, updatedAt: 0, tags };
}

/** The event and the metadata of a transaction. */
export function transactionOf(n: number) {
  const hash = createHash('sha1').update(String(n)).digest();
  const token = hash.toString('hex', 8, 16);
  const { id: order, customer } = orderOf(hash.readUInt32LE(0) % ORDERS);
  const amount = 1 + (n % 97);
  const choices: readonly ShopEvent[] = [
    { type: 'Placed', data: { order, customer, channel: 'web' } },
    { type: 'ItemAdded', data: { order, customer, item: { sku: `sku-${n % 999}`, quantity: 2 } } },
    { type: 'Paid', data: { order, customer, amount, method: 'card' } },
    { type: 'Shipped', data: { order, customer, carrier: 'post', tracking: token } },
    { type: 'Delivered', data: { order, customer, ...(n % 2 === 1 && { signedBy: 'neighbour' }) } },
    { type: 'Refunded', data: { order, customer, amount, reason: 'damaged' } },
  ];
  const event = choices[hash.readUInt32LE(4) % choices.length]!;
  return { event, amount, meta: { actor: `clerk-${n % 200}`, correlation: token } };
}

/** The fold that every peer runs. */
export function withPayment(row: Revenue | undefined, { type, data: { customer, amount } }: Payment): Revenue {
  return { customer, net: (row?.net ?? 0) + (type === 'Paid' ? amount : -amount), count: (row?.count ?? 0) + 1 };
}

/** The rows that a replay must give, by customer. */
export function expectedRevenue(transactions: number): Map<string, Revenue> {
  const rows = new Map<string, Revenue>();
  for (let n = 0; n < transactions; n++) {
    const { event } = transactionOf(n);
    const { customer } = event.data;
    if (event.type === 'Paid' || event.type === 'Refunded') rows.set(customer, withPayment(rows.get(customer), event));
  }
  return rows;
}
