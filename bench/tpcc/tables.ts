// The tables of TPC-C 5.11, clause 1.3. Money is in cents and rates are in 1/10,000, so both databases compute exactly
// the same. In keys, `w`, `d`, `c` and `o` are the ids of a warehouse, a district, a customer and an order.
import { table } from 'memoir';
import * as z from 'zod';

/** The id of the only warehouse. */
export const w = 1;
export const DISTRICTS = 10;

const int = z.int();
const date = z.date();
const text = (max: number) => z.string().max(max);
const address = { street1: text(20), street2: text(20), city: text(20), state: text(2), zip: text(9) };

/** The fields of a stock row that hold a text for each district. */
export const INFO_FIELDS = ([1, 2, 3, 4, 5, 6, 7, 8, 9, 10] as const).map((d) => `dist${d}` as const);

export function infoFields<A>(make: () => A): Record<(typeof INFO_FIELDS)[number], A> {
  return Object.fromEntries(INFO_FIELDS.map((name) => [name, make()])) as never;
}

export const schemas = {
  warehouse: z.object({ id: int, name: text(10), ...address, tax: int, ytd: int }),
  district: z.object({ w: int, id: int, name: text(10), ...address, tax: int, ytd: int, nextOrder: int }),
  customer: z.object({
    w: int,
    d: int,
    id: int,
    first: text(16),
    middle: text(2),
    last: text(16),
    ...address,
    phone: text(16),
    since: date,
    credit: z.enum(['GC', 'BC']),
    creditLimit: int,
    discount: int,
    balance: int,
    ytd: int,
    payments: int,
    deliveries: int,
    data: text(500),
  }),
  // The specification calls this table HISTORY, and gives it no key.
  payments: z.object({ id: int, c: int, cd: int, cw: int, d: int, w: int, date, amount: int, data: text(24) }),
  newOrder: z.object({ w: int, d: int, o: int }),
  orders: z.object({
    w: int,
    d: int,
    id: int,
    c: int,
    entered: date,
    carrier: int.nullable(),
    lines: int,
    allLocal: int,
  }),
  orderLine: z.object({
    w: int,
    d: int,
    o: int,
    n: int,
    item: int,
    supplier: int,
    delivered: date.nullable(),
    quantity: int,
    amount: int,
    info: text(24),
  }),
  item: z.object({ id: int, image: int, name: text(24), price: int, data: text(50) }),
  stock: z.object({
    w: int,
    item: int,
    quantity: int,
    ...infoFields(() => text(24)),
    ytd: int,
    orders: int,
    remote: int,
    data: text(50),
  }),
};

export const tables = {
  warehouse: table(schemas.warehouse, { primaryKey: 'id' }),
  district: table(schemas.district, { primaryKey: ['w', 'id'] }),
  customer: table(schemas.customer, { primaryKey: ['w', 'd', 'id'], indexes: { byName: ['w', 'd', 'last', 'first'] } }),
  payments: table(schemas.payments, { primaryKey: 'id' }),
  newOrder: table(schemas.newOrder, { primaryKey: ['w', 'd', 'o'] }),
  orders: table(schemas.orders, { primaryKey: ['w', 'd', 'id'], indexes: { byCustomer: ['w', 'd', 'c', 'id'] } }),
  orderLine: table(schemas.orderLine, { primaryKey: ['w', 'd', 'o', 'n'] }),
  item: table(schemas.item, { primaryKey: 'id' }),
  stock: table(schemas.stock, { primaryKey: ['w', 'item'] }),
};

export type Tables = typeof tables;
export type Name = keyof Tables;
export type Rows = { [N in Name]: z.infer<(typeof schemas)[N]> };
export type NamedRow = { [N in Name]: readonly [N, Rows[N]] }[Name];

export const NAMES = Object.keys(tables) as Name[];

/** The values of a row as SQLite stores them. */
export function columnsOf(row: object): unknown[] {
  return Object.values(row).map((value: unknown) => (value instanceof Date ? value.getTime() : value));
}
