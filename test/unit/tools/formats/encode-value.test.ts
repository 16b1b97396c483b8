import { either as E, option as O } from 'fp-ts';
import * as t from 'io-ts';
import { DateFromNumber, optionFromNullable } from 'io-ts-types';
import { expect, it } from 'vitest';
import { z } from 'zod';

import { toCloudEvents, toDebezium } from '../../../../src/entries/formats.js';
import { createStore, event, table } from '../../../../src/entries/index.js';

const Order = t.strict({ id: t.string, coupon: optionFromNullable(t.string), at: DateFromNumber });
const Note = z.object({ id: z.string(), at: z.date().nullable(), scan: z.instanceof(Uint8Array) });
const tables = { orders: table(Order, { primaryKey: 'id' }), notes: table(Note, { primaryKey: 'id' }) };
const events = { Placed: Order, Changed: event(Order, {}), Noted: Note, Edited: event(Note, {}) };
const order = { id: 'o1', coupon: O.some('SPRING'), at: new Date(7) };
const encoded = { id: 'o1', coupon: 'SPRING', at: 7 };
const plain = { lineage: 'shop' };
const options = { ...plain, encode: { tables, events } };

it('publishes events that their codec decodes, with unchanged ids', () => {
  using store = createStore({ events });
  store.transact((tx) => [tx.emit('Placed', order), tx.emit('Changed', order)]);
  const stored = toCloudEvents(store.batch(1), plain);
  const sent = toCloudEvents(store.batch(1), options);
  expect(stored[0]?.data['coupon']).toEqual(order.coupon);
  expect(sent).toEqual(stored.map((one) => ({ ...one, data: encoded })));
  expect(Order.decode(JSON.parse(JSON.stringify(sent[0]?.data)))).toEqual(E.right(order));
});

it('encodes the rows before and after a change', () => {
  using store = createStore({ tables });
  store.transact((tx) => tx.orders.insert(order));
  store.transact((tx) => tx.orders.update('o1', { coupon: O.none }));
  expect([1, 2].flatMap((offset) => toDebezium(store.batch(offset), options))).toMatchObject([
    { before: null, after: encoded },
    { before: encoded, after: { ...encoded, coupon: null } },
  ]);
});

it.each([toCloudEvents, toDebezium])('keeps values of Standard Schemas, and refuses unknown names: %#', (convert) => {
  using store = createStore({ tables, events });
  const note = { id: 'n1', at: new Date(7), scan: Uint8Array.of(255) };
  store.transact((tx) => [tx.notes.insert(note), tx.emit('Noted', note), tx.emit('Edited', note)]);
  expect(convert(store.batch(1), options)).toEqual(convert(store.batch(1), plain));
  expect(() => convert(store.batch(1), { ...plain, encode: {} })).toThrow(/lacks "(notes|Noted)"/);
});
