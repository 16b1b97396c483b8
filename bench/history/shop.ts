import * as t from 'io-ts';
import { openStore, table, type DurableStore, type OpenOptions } from 'memoir';

import { requirePeer } from '../durable/peer.js';
import type { Database, Sqlite } from '../peers/adapters/better-sqlite3.js';

// A shop: many orders and 50 prices. After the orders are loaded, each batch changes one row, for a year.

const OrderRow = t.strict({ id: t.string, customer: t.Int, status: t.string, cents: t.Int, note: t.string });
const tables = {
  orders: table(OrderRow, { primaryKey: 'id', indexes: { byCustomer: ['customer'], byStatus: ['status', 'cents'] } }),
  prices: table(t.strict({ id: t.Int, cents: t.Int }), { primaryKey: 'id' }),
};

export type ShopTables = typeof tables;
export type Shop = DurableStore<ShopTables>;
type Log = OpenOptions<ShopTables>['log'];

export interface ShopSize {
  /** The number of orders, a multiple of `ROWS_PER_BATCH`. */
  readonly rows: number;
  /** The number of batches after those that load the orders. */
  readonly updates: number;
}

const ROWS_PER_BATCH = 1000;
const ORDERS_PER_CUSTOMER = 20;
const PRICES = 50;
/** One in this many updates is of a price. */
const PRICE_EVERY = 100;
const IN_FLIGHT = 500;

export const DAYS = 365;
const DAY_MS = 86_400_000;
const START = Date.UTC(2025, 0, 1);

export const customersOf = ({ rows }: ShopSize): number => rows / ORDERS_PER_CUSTOMER;

/** The offset after some updates. */
export const offsetAfter = ({ rows }: ShopSize, updates: number): number => rows / ROWS_PER_BATCH + updates;

function newOrder(size: ShopSize, n: number) {
  return { id: `o${n}`, customer: n % customersOf(size), status: 'open', cents: n % 9973, note: `order number ${n}` };
}

/** The order that an update writes; undefined if it writes a price. */
function paidOrder(size: ShopSize, update: number) {
  if (update % PRICE_EVERY === 0) return undefined;
  return { ...newOrder(size, (update * 7919) % size.rows), status: 'paid', cents: update };
}

export function openShop(log: Log, options: { readonly clock?: () => number } = {}): Promise<Shop> {
  return openStore({ ...options, tables, log, mode: 'production' });
}

/** Ends with a snapshot, so that a store that opens the log has none of its past in memory. */
export async function writeShop(log: Log, size: ShopSize): Promise<void> {
  let next = 0;
  await using shop = await openShop(log, { clock: () => START + Math.floor((next / size.updates) * DAYS * DAY_MS) });
  for (let first = 0; first < size.rows; first += ROWS_PER_BATCH)
    await shop.transact((tx) => {
      for (let n = first; n < first + ROWS_PER_BATCH; n++) tx.orders.insert(newOrder(size, n));
    });
  const client = async (): Promise<void> => {
    while (next < size.updates) {
      const update = next++;
      const order = paidOrder(size, update);
      await shop.transact((tx) => {
        if (order === undefined) tx.prices.put({ id: (update / PRICE_EVERY) % PRICES, cents: update });
        else tx.orders.put(order);
      });
    }
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, client));
  await shop.saveSnapshot();
}

export function openVersions(file: string): Database {
  return new (requirePeer('better-sqlite3') as Sqlite['default'])(file);
}

/** The same orders in SQLite, with a row for each version, which is valid from one offset until before another. */
export function writeVersions(file: string, size: ShopSize): void {
  const database = openVersions(file);
  database.pragma('cache_size=-1000000');
  database.exec(`create table orders (id text, since int, until int, customer int, status text, cents int, note text,
    primary key (id, since)) without rowid`);
  const insert = database.prepare('insert into orders values (@id, @since, 1e15, @customer, @status, @cents, @note)');
  const end = database.prepare('update orders set until = ? where id = ? and until = 1e15');
  database.exec('begin');
  for (let n = 0; n < size.rows; n++) insert.run({ ...newOrder(size, n), since: 1 + Math.floor(n / ROWS_PER_BATCH) });
  for (let update = 0; update < size.updates; update++) {
    const order = paidOrder(size, update);
    if (order === undefined) continue;
    const since = offsetAfter(size, update + 1);
    end.run(since, order.id);
    insert.run({ ...order, since });
  }
  database.exec('commit; create index byCustomer on orders (customer)');
  database.close();
}
