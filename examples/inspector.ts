/**
 * A small shop with its inspector. `node examples/inspector.ts` prints the address of the page; orders keep coming
 * in, and can be undone there. `npm run images` takes the pictures in docs/operate/inspect.md of it.
 */
import * as t from 'io-ts';
import { createStore, date, type Store, table, type ViewOf } from 'memoir';
import { inspector, serveInspector } from 'memoir/inspector';

const Order = t.strict({
  id: t.string,
  customer: t.string,
  state: t.keyof({ placed: null, paid: null, sent: null }),
  total: t.number,
  placed: date,
  address: t.strict({ city: t.string, zip: t.string }),
  note: t.union([t.string, t.undefined]),
});
const tables = {
  orders: table(Order, { primaryKey: 'id', indexes: { byState: ['state', 'placed'], byCustomer: ['customer'] } }),
  customers: table(t.strict({ name: t.string, mail: t.string }), { primaryKey: 'name' }),
  stock: table(t.strict({ shop: t.string, part: t.Int, count: t.Int }), { primaryKey: ['shop', 'part'] }),
};
const events = { Sent: t.strict({ order: t.string }) };
type Shop = Store<typeof tables, typeof events>;

const CUSTOMERS = ['Alma', 'Bruno', 'Carla', 'David', 'Emma', 'Felix', 'Greta', 'Hugo'];
const CITIES = [
  { city: 'Paris', zip: '75001' },
  { city: 'Lyon', zip: '69002' },
  { city: 'Nantes', zip: '44000' },
];
const NOTES = ['Ring twice', undefined, 'Leave it with the neighbour', undefined, undefined];

/** The query of the screen in the warehouse. */
const toSend = (db: ViewOf<Shop>) => [...db.orders.scan('byState', { prefix: ['paid'], limit: 50 })];

/** The n-th event in the life of the shop: an order is placed, paid for, or sent. */
function trade(shop: Shop, n: number): void {
  const idOf = (order: number): string => `A${String(1000 + order)}`;
  const order = Math.floor(n / 3);
  const customer = CUSTOMERS[(order * 5) % CUSTOMERS.length]!;
  const at = new Date(shop.lastBatch()!.at);
  // An order is missing if its batch was undone.
  const has = (earlier: number): boolean => shop.read((db) => db.orders.has(idOf(earlier)));
  if (n % 3 === 0) {
    const total = 10 + ((order * 37) % 190) + 0.5;
    const row = { id: idOf(order), customer, state: 'placed', total, placed: at } as const;
    const address = CITIES[order % CITIES.length]!;
    shop.transact((tx) => tx.orders.insert({ ...row, address, note: NOTES[order % NOTES.length] }), {
      meta: { actor: customer },
    });
  } else if (n % 3 === 1 && has(order - 2))
    shop.transact((tx) => tx.orders.update(idOf(order - 2), { state: 'paid' }), { meta: { actor: 'bank' } });
  else if (n % 3 === 2 && has(order - 9))
    shop.transact(
      (tx) => {
        const id = idOf(order - 9);
        tx.orders.update(id, { state: 'sent' });
        const stock = tx.stock.getOrThrow(['paris', order % 5]);
        tx.stock.put({ ...stock, count: stock.count - 1 });
        tx.emit('Sent', { order: id }, { stream: `order-${id}` });
      },
      { meta: { actor: 'warehouse' } },
    );
}

/** Opens the shop and lets it trade for a while, the same every time. */
export function openShop(): { readonly shop: Shop; readonly next: () => void } {
  let now = Date.UTC(2026, 2, 2, 8);
  const shop = createStore({ tables, events, clock: () => (now += 97_000) });
  shop.transact((tx) => {
    for (const name of CUSTOMERS) tx.customers.insert({ name, mail: `${name.toLowerCase()}@example.org` });
    for (let part = 0; part < 5; part++) tx.stock.insert({ shop: 'paris', part, count: 500 });
  });
  let n = 0;
  const next = (): void => trade(shop, n++);
  for (let i = 0; i < 900; i++) next();
  return { shop, next };
}

export async function showShop(shop: Shop) {
  shop.live(toSend, { label: 'screen in the warehouse' }).subscribe();
  return serveInspector(inspector(shop, { title: 'Shop', allowUndo: true, queries: { 'to send': toSend } }));
}

if (process.argv[1] === import.meta.filename) {
  const { shop, next } = openShop();
  console.log((await showShop(shop)).url);
  setInterval(next, 2000);
}
