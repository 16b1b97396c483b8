import { option as O } from 'fp-ts';
import * as t from 'io-ts';
import { Json, JsonArray, JsonRecord, nonEmptyArray, optionFromNullable } from 'io-ts-types';
import { firstValueFrom, skip } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';

import { shapeOf } from '../../../../src/codecs/shapes/shape-from-codec.js';
import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import { bytes, createStore, projection, schedule, table } from '../../../../src/entries/index.js';
import { queryOn } from '../../../../src/entries/query.js';

const Note = t.union([t.string, t.undefined]);
const Shipment = t.strict({ carrier: t.string, note: Note });
const Order = t.strict({ id: t.string, memo: Note, shipment: t.union([Shipment, t.null]) });
const order = { id: 'o1', memo: undefined, shipment: { carrier: 'DHL', note: undefined } };
const tables = { orders: table(Order, { primaryKey: 'id' }) };
const events = { Placed: Order };

/** Stores a value in a field with this codec, and reads it again. */
function stored(codec: t.Mixed, value: unknown): unknown {
  const store = createStore({ tables: { rows: table(t.type({ id: t.number, value: codec }), { primaryKey: 'id' }) } });
  store.transact((tx) => tx.rows.insert({ id: 1, value }));
  store.transact((tx) => tx.rows.update(1, (row) => row));
  return store.now().rows.getOrThrow(1).value;
}

describe('the keys that a codec requires', () => {
  it('are in every row that is read, which stays frozen and keeps its identity', async () => {
    const store = createStore({ tables });
    const changed = firstValueFrom(store.changes({ where: ({ after }) => Order.is(after) }));
    const live = firstValueFrom(store.live(queryOn(tables)('orders')).pipe(skip(1)));
    const batch = store.transact((tx) => tx.orders.insert(order));
    const { orders } = store.now();
    const rows: unknown[] = [batch.result, batch.changes[0]!.after, orders.get('o1'), ...orders.scan()];
    store.transact((tx) => tx.orders.update('o1', (row) => (rows.push(row), row)));
    rows.push((await live)[0]);
    rows.push((await changed).changes[0]!.after, store.batch(1).changes[0]!.after);
    rows.push(store.history('orders', 'o1')[0]!.after, store.read(queryOn(tables)('orders'))[0]);
    rows.push((await firstValueFrom(store.live(queryOn(tables)('orders'))))[0]);
    expect(rows).toStrictEqual(Array.from({ length: 11 }, () => order));
    expect(orders.get('o1')).toBe(orders.get('o1'));
    expect([orders.get('o1'), orders.get('o1')!.shipment].every(Object.isFrozen)).toBe(true);
    expect(store.head).toBe(1);
  });

  it.each([undefined, ['o']])('are in the data of events, with streamsAsState %j', (streamsAsState) => {
    const seen: unknown[] = [];
    const folded = projection({
      name: 'folded',
      tables: { ids: table(t.strict({ id: t.string }), { primaryKey: 'id' }) },
      events,
      on: { Placed: (_tx, { data }) => void seen.push(data) },
    });
    const store = createStore({
      tables,
      events,
      projections: [folded],
      ...(streamsAsState && { streamsAsState }),
    });
    const batch = store.transact((tx) => {
      seen.push(tx.emit('Placed', order, { stream: 'o1' }).data);
      for (const { data } of tx.stream('o1').read()) seen.push(data);
    });
    seen.push(batch.events[0]!.data, ...Array.from(store.stream('o1').read(), ({ data }) => data));
    expect(seen.length).toBeGreaterThanOrEqual(5);
    expect(seen).toStrictEqual(seen.map(() => order));
  });

  it('leave each reader its own copy of the bytes', () => {
    const files = table(t.strict({ id: t.number, note: Note, content: bytes }), { primaryKey: 'id' });
    const store = createStore({ tables: { files } });
    const file = { id: 1, note: undefined, content: Uint8Array.of(1) };
    store.transact((tx) => tx.files.insert(file)).result.content.fill(2);
    store.now().files.getOrThrow(1).content.fill(3);
    expect(store.now().files.get(1)).toStrictEqual(file);
  });
});

describe('a value is read as it was written', () => {
  const { shipment } = order;
  const ByEmail = t.type({ note: Note, email: t.string }, 'ByEmail');
  const ByPhone = t.type({ phone: t.string }, 'ByPhone');
  const Contact = t.intersection([t.type({ name: t.string }), t.union([ByEmail, ByPhone])]);
  const Chain: t.Mixed = t.recursion('Chain', (self) => t.strict({ note: Note, next: t.union([self, t.null]) }));
  const Overlapping = t.union([t.strict({ a: Note }, 'A'), t.strict({ b: t.string, note: Note }, 'B')]);

  it.each<[string, t.Mixed, unknown]>([
    ['in an Option', optionFromNullable(Shipment), O.some(shipment)],
    ['in a nonEmptyArray', nonEmptyArray(Shipment), [shipment, { carrier: 'UPS', note: 'late' }]],
    [
      'without the keys of other members',
      nonEmptyArray(t.union([ByEmail, ByPhone])),
      [{ phone: '1' }, { note: undefined, email: 'e' }],
    ],
    ['as the member that has its fields', Overlapping, { b: 'b', note: undefined }],
    ['in a recursive type', Chain, { note: undefined, next: { note: undefined, next: null } }],
    ['in a refinement', t.refinement(t.array(Shipment), (all) => all.every(Shipment.is)), [shipment]],
    ['in a record of listed keys', t.record(t.union([t.literal('a'), t.literal('b')]), Note), { a: 'a', b: undefined }],
    ['without the keys of a partial', t.partial({ note: Note }), {}],
    ['with the fields of two members of a union', Contact, { name: 'Ada', note: undefined, email: 'e', phone: '1' }],
    ['as Json', Json, { a: [1, null, { b: {} }] }],
    ['as a JsonRecord', JsonRecord, { a: [1] }],
    ['as a JsonArray', JsonArray, [{ a: 1 }]],
  ])('%s', (_, codec, value) => {
    expect(stored(codec, value)).toStrictEqual(value);
  });

  it.each<[string, t.Mixed, unknown]>([
    ['RowInvalid', nonEmptyArray(Shipment), [{ note: undefined }]],
    ['RowInvalid', Json, { a: new Date(0) }],
    ['UnknownField', Contact, { name: 'Ada', note: undefined, email: 'e', phone: '1', fax: '2' }],
    ['UnknownField', Contact, { name: 'Ada', email: 7, phone: '1' }],
  ])('unless it is refused with %s', (code, codec, value) => {
    expect(() => stored(codec, value)).toThrow(expect.objectContaining({ code }));
  });

  it('with one shape for Json, whether or not it is optional', () => {
    for (const codec of [Json, JsonRecord, JsonArray, t.union([Json, t.undefined]), t.union([JsonRecord, t.null])])
      expect(shapeOf(codec)).toEqual({ kind: 'plain' });
  });
});

describe('a state machine', () => {
  const Lists = t.strict({ id: t.string, all: nonEmptyArray(Shipment) });
  const Reachable = t.union([t.type({ email: t.string }, 'ByEmail'), t.type({ phone: t.string }, 'ByPhone')]);
  const Contacts = t.strict({ id: t.string, by: t.intersection([t.type({}), Reachable]) });
  const all = { ...tables, lists: table(Lists, { primaryKey: 'id' }), contacts: table(Contacts, { primaryKey: 'id' }) };
  const command = commandOn(all, events);
  const commands = {
    row: command(Order, (tx) => Order.is(tx.orders.put(order))),
    event: command(Order, (tx) => Order.is(tx.emit('Placed', order).data)),
    input: command(Order, (_tx, input) => Order.is(input)),
    callback: command(Order, (tx) => {
      const { id } = tx.orders.put(order);
      return tx.orders.update(id, (row) => ({ ...row, memo: String(Order.is(row)) })).memo === 'true';
    }),
    custom: command(Order, (tx) => Lists.is(tx.lists.put({ id: 'l', all: [order.shipment] }))),
    both: command(Order, (tx) => Contacts.is(tx.contacts.put({ id: 'c', by: { email: 'e', phone: 'p' } }))),
    patch: command(Order, (tx) => Order.is(tx.orders.update(tx.orders.put(order).id, { memo: undefined }))),
  };

  it.each([
    ['row', { value: false }],
    ['event', { value: false }],
    ['input', { value: false }],
    ['callback', { value: false }],
    ['custom', { code: 'RowInvalid' }],
    ['both', { code: 'UnknownField' }],
    ['patch', { code: 'RowInvalid' }],
  ] as const)('keeps the outcome of "%s" in an entry of 0.13, until its rules are switched', (name, old) => {
    using fsm = createFsm({ tables: all, events, commands, onError() {} });
    const propose = (data: Uint8Array) => fsm.apply({ index: fsm.appliedIndex + 1, term: 1, data });
    // Format 4 marks a command of 0.13.
    expect(propose(fsm.encode(name, order).fill(4, 0, 1))).toMatchObject(old);
    for (const data of fsm.setupEntries({ upgrade: true })) propose(data);
    expect(propose(fsm.encode(name, order))).toMatchObject({ status: 'accepted', value: true });
  });
});

describe('the keys that a codec requires', () => {
  it('may be undefined inside plain data that a fold writes, and are in the argument of its update', () => {
    const Parcel = t.strict({ id: t.string, memo: Note, shipments: nonEmptyArray(Shipment) });
    const valid: boolean[] = [];
    const copies = projection({
      name: 'copies',
      events: { Packed: Parcel },
      tables: { parcels: table(Parcel, { primaryKey: 'id' }) },
      on: {
        Packed(tx, { data }) {
          tx.parcels.put(data);
          tx.parcels.update(data.id, (row) => (valid.push(Parcel.is(row)), row));
        },
      },
    });
    const store = createStore({ events: { Packed: Parcel }, projections: [copies] });
    store.transact((tx) => tx.emit('Packed', { id: 'p', memo: undefined, shipments: [order.shipment] }));
    expect(new Set(valid)).toEqual(new Set([true]));
  });

  it('are in the input of a command that a timer runs', async () => {
    const valid: boolean[] = [];
    const remind = commandOn({})(Order, (_, input) => void valid.push(Order.is(input)));
    const store = createStore({ events, commands: { remind }, timers: 'manual' });
    store.transact((tx) => void schedule(tx, remind, order, { at: 0 }));
    await store.fireTimers();
    expect(new Set(valid)).toEqual(new Set([true]));
  });

  it('are in the fields that a query selects', () => {
    const store = createStore({ tables });
    store.transact((tx) => tx.orders.insert(order));
    const query = queryOn(tables)('orders', { select: ['id', 'memo'] });
    expect(store.read(query)).toStrictEqual([{ id: 'o1', memo: undefined }]);
  });
});

describe('a patch with undefined', () => {
  it.each([
    ['io-ts', t.intersection([t.strict({ id: t.string, min: t.number }), t.partial({ note: t.string })])],
    ['Zod', z.strictObject({ id: z.string(), min: z.number(), note: z.string().exactOptional() })],
  ])('is accepted by %s only while the row lacks the field', (_, schema) => {
    const Bin = schema as t.Type<{ id: string; min: number; note?: string }>;
    const store = createStore({ tables: { bins: table(Bin, { primaryKey: 'id' }) } });
    const patch = () => store.transact((tx) => tx.bins.update('b', { min: 2, note: undefined })).result;
    store.transact((tx) => tx.bins.insert({ id: 'b', min: 1 }));
    expect(patch()).toStrictEqual({ id: 'b', min: 2 });
    store.transact((tx) => tx.bins.update('b', { note: 'kept' }));
    expect(patch).toThrow(expect.objectContaining({ reason: 'UndefinedInPatch', path: 'note' }));
  });
});
