import { describe, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { createStore, event, schedule, table } from '../../../../../src/entries/index.js';
import { refusedPlaces } from '../../../../support/stores/erase-as-advised.js';

const customers = table(z.object({ id: z.string() }), { primaryKey: 'id' });
const products = table(z.object({ id: z.string(), name: z.string() }), { primaryKey: 'id' });
const orders = table(z.object({ id: z.int(), customer: z.string(), text: z.string() }), {
  primaryKey: 'id',
  references: { customer: { fields: ['customer'], to: () => customers, onDelete: 'cascade' } },
});
const Parcel = z.object({ order: z.int(), to: z.string() });
const events = {
  Shipped: event(Parcel, { personal: [] }),
  Delivered: event(Parcel, { personal: { table: 'orders', key: 'order', fields: { to: 'erased' } } }),
  Returned: event(z.object({ customer: z.string(), to: z.string() }), {
    personal: { table: 'customers', key: 'customer', fields: {} },
  }),
  Chosen: event(z.object({ speed: z.enum(['express', 'standard']) }), { personal: [] }),
};

const ADA = { table: 'customers', key: 'c1' } as const;
const STREET = '4 Sample Lane';

function storeWithOrder(text: string) {
  const store = createStore({ tables: { customers, products, orders }, events });
  onTestFinished(() => store.close());
  store.transact((tx) => tx.products.insert({ id: 'p1', name: 'Garden hose' }));
  store.transact((tx) => {
    tx.customers.insert({ id: 'c1' });
    tx.orders.insert({ id: 1, customer: 'c1', text });
  });
  return store;
}

describe('the text of a row that is erased by cascade', () => {
  it('refuses the erasure if an event has it, until that place is kept', async () => {
    const store = storeWithOrder(STREET);
    store.transact((tx) => tx.emit('Shipped', { order: 1, to: `Ring twice at ${STREET.toUpperCase()}` }));
    expect(await refusedPlaces(store.erase(ADA))).toEqual({ 'event:Shipped.to': 'keep' });
    const { kept } = await store.erase(ADA, { keep: ['event:Shipped.to'] });
    expect(kept).toMatchObject([{ place: 'event:Shipped.to', count: 1, offsets: [3] }]);
  });

  it('is found in the event of a timer, also if its batch is gone', async () => {
    const store = storeWithOrder(STREET);
    store.transact((tx) => schedule(tx, 'Shipped', { order: 1, to: STREET }, { at: new Date('2999-01-01') }));
    store.transact((tx) => tx.customers.insert({ id: 'c2' }));
    expect(await refusedPlaces(store.erase(ADA))).toEqual({ 'event:Shipped.to': 'keep' });
    store.compact(4);
    expect(await refusedPlaces(store.erase(ADA))).toEqual({ 'event:Shipped.to': 'keep' });
  });

  it('is erased from an event by a declaration, or by `eraseIn`', async () => {
    const store = storeWithOrder(STREET);
    store.transact((tx) => {
      tx.emit('Delivered', { order: 1, to: STREET });
      tx.emit('Returned', { customer: 'c1', to: STREET });
    });
    expect(await refusedPlaces(store.erase(ADA))).toEqual({ 'event:Returned.to': 'keep' });
    await store.erase(ADA, { eraseIn: ['event:Returned.to'] });
    expect(JSON.stringify(store.batch(3))).not.toContain(STREET);
  });

  it.each(['Garden hose', 'express'])("is not personal if it is another row's, or a literal: %s", async (text) => {
    const store = storeWithOrder(text);
    store.transact((tx) => {
      tx.emit('Shipped', { order: 1, to: 'Garden hose' });
      tx.emit('Chosen', { speed: 'express' });
    });
    expect(await refusedPlaces(store.erase(ADA))).toEqual({});
  });
});
