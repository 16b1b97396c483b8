// The initial rows (clause 4.3.3). Their fields are in the order of the schemas.
import { lastName, randomValues } from './random.js';
import { DISTRICTS, infoFields, w, type NamedRow } from './tables.js';

export interface Scale {
  readonly items: number;
  /** Per district. Each has one order and one payment. */
  readonly customers: number;
  /** Per district, the orders that are delivered at the start. */
  readonly delivered: number;
  readonly lastNames: number;
}

export const FULL: Scale = { items: 100_000, customers: 3000, delivered: 2100, lastNames: 1000 };
export const SMOKE: Scale = { items: 1000, customers: 90, delivered: 30, lastNames: 30 };

export const START = Date.UTC(2026, 0, 1);
const FIRST_PAYMENT = 1000;

const { between, text, digits, skewed } = randomValues(1);
const address = () => ({
  street1: text(10, 20),
  street2: text(10, 20),
  city: text(10, 20),
  state: text(2),
  zip: `${digits(4)}11111`,
});
const itemData = () => (between(1, 10) > 1 ? text(26, 50) : [text(9, 21), 'ORIGINAL', text(9, 21)].join(''));

export function* population(scale: Scale): Generator<NamedRow> {
  const ytd = scale.customers * FIRST_PAYMENT;
  const site = () => ({ name: text(6, 10), ...address(), tax: between(0, 2000) });
  yield ['warehouse', { id: w, ...site(), ytd: DISTRICTS * ytd }];
  for (let id = 1; id <= scale.items; id++)
    yield [
      'item',
      { id, image: between(1, 10_000), name: text(14, 24), price: between(100, 10_000), data: itemData() },
    ];
  for (let item = 1; item <= scale.items; item++) {
    const infos = infoFields(() => text(24));
    yield ['stock', { w, item, quantity: between(10, 100), ...infos, ytd: 0, orders: 0, remote: 0, data: itemData() }];
  }
  for (let d = 1; d <= DISTRICTS; d++) {
    yield ['district', { w, id: d, ...site(), ytd, nextOrder: scale.customers + 1 }];
    yield* customersOf(d, scale);
    yield* ordersOf(d, scale);
  }
}

function* customersOf(d: number, { customers, lastNames }: Scale): Generator<NamedRow> {
  const date = new Date(START);
  for (let c = 1; c <= customers; c++) {
    const last = lastName(c <= lastNames ? c - 1 : skewed(255, 157, 0, lastNames - 1));
    const person = { first: text(8, 16), middle: 'OE', last, ...address(), phone: digits(16), since: date };
    const credit = between(1, 10) > 1 ? 'GC' : 'BC';
    const terms = { creditLimit: 5_000_000, discount: between(0, 5000) };
    const account = { balance: -FIRST_PAYMENT, ytd: FIRST_PAYMENT, payments: 1, deliveries: 0 };
    yield ['customer', { w, d, id: c, ...person, credit, ...terms, ...account, data: text(300, 500) }];
    const id = (d - 1) * customers + c;
    yield ['payments', { id, c, cd: d, cw: w, d, w, date, amount: FIRST_PAYMENT, data: text(12, 24) }];
  }
}

function* ordersOf(d: number, scale: Scale): Generator<NamedRow> {
  const entered = new Date(START);
  const buyers: number[] = [];
  for (let c = 1; c <= scale.customers; c++) buyers.splice(between(0, buyers.length), 0, c);
  for (const [i, c] of buyers.entries()) {
    const o = i + 1;
    const lines = between(5, 15);
    const isNew = o > scale.delivered;
    const delivered = isNew ? null : entered;
    yield ['orders', { w, d, id: o, c, entered, carrier: isNew ? null : between(1, 10), lines, allLocal: 1 }];
    for (let n = 1; n <= lines; n++) {
      const item = between(1, scale.items);
      const amount = isNew ? between(1, 999_999) : 0;
      yield ['orderLine', { w, d, o, n, item, supplier: w, delivered, quantity: 5, amount, info: text(24) }];
    }
    if (isNew) yield ['newOrder', { w, d, o }];
  }
}
