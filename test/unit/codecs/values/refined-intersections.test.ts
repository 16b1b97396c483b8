import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { commandOn } from '../../../../src/entries/commands.js';
import { createFsm } from '../../../../src/entries/fsm.js';
import {
  createStore,
  describeSchema,
  event,
  projection,
  readSnapshot,
  table,
  valueCoder,
  withShape,
} from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';
import { olderRules } from '../../../support/stores/older-rules.js';

const Fields = t.type({ cents: t.number, currency: t.string });
const isMoney = (value: unknown): value is t.TypeOf<typeof Fields> => Fields.is(value) && value.cents >= 0;
const Money = withShape(new t.Type('Money', isMoney, Fields.validate, t.identity), Fields);
const Discount = t.partial({ discount: t.number });
const Price = t.intersection([Money, Discount]);

const Either = t.union([t.type({ points: t.number }), t.refinement(Fields, isMoney)]);
const Payment = withShape(new t.Type('Payment', Either.is, Either.validate, t.identity), Either);

const RIGHT = { cents: 500, currency: 'EUR', discount: 50 };
const MISSPELT = { cents: 500, currency: 'EUR', discuont: 50 };

function definitionsOf(price: t.Mixed) {
  const Offer = t.strict({ id: t.string, price, seen: t.number });
  return { tables: { offers: table(Offer, { primaryKey: 'id' }) }, events: { Offered: Offer } };
}

const offer = (price: unknown, id = 'a') => ({ id, price, seen: 0 });

describe.each<[string, t.Mixed]>([
  ['a shape', Price],
  ['a refinement', t.intersection([Discount, t.refinement(Fields, isMoney)])],
  ['a shape in a nested member', t.intersection([t.readonly(t.intersection([Money, t.type({})])), Discount])],
  ['a shape, in a union', t.union([t.null, Price])],
  ['a union', t.intersection([Either, Discount])],
  ['a shaped union', t.intersection([Discount, Payment])],
  ['two unions', t.intersection([t.union([t.null, Payment]), t.union([t.type({ gift: t.boolean }), Discount])])],
  ['a recursive member', t.intersection([t.recursion<t.TypeOf<typeof Either>>('Later', () => Either), Discount])],
])('an intersection with %s', (_, codec) => {
  it('refuses unknown fields in rows, events and values, and keeps its conditions', () => {
    const store = createStore(definitionsOf(codec));
    const put = (price: unknown) => store.transact((tx) => tx.offers.put(offer(price))).result;
    expect(put(RIGHT)).toEqual(offer(RIGHT));
    expect(errorOf(() => put(MISSPELT))).toMatchObject({ code: 'UnknownField', path: 'price.discuont' });
    expect(errorOf(() => put({ ...RIGHT, cents: -1 })).code).toBe('RowInvalid');
    for (const change of [{ price: MISSPELT }, () => offer(MISSPELT)])
      expect(errorOf(() => store.transact((tx) => tx.offers.update('a', change))).code).toBe('UnknownField');
    expect(errorOf(() => store.transact((tx) => tx.emit('Offered', offer(MISSPELT)))).path).toBe('price.discuont');
    expect(errorOf(() => valueCoder(codec).encode(MISSPELT)).code).toBe('UnknownField');
  });

  it('is stored as plain data, as by memoir 0.12', () => {
    expect(describeSchema(definitionsOf(codec))).toBe(describeSchema(definitionsOf(t.object)));
  });
});

it('such an intersection is the codec of rows and events', async () => {
  const Row = t.intersection([Money, t.type({ id: t.string }), Discount], 'Priced');
  const events = { Priced: Row, Changed: event(t.union([Row, t.type({ id: t.number }, 'Numbered')]), {}) };
  const definitions = { tables: { prices: table(Row, { primaryKey: 'id' }) }, events };
  const copies = projection({
    name: 'copies',
    events,
    tables: { copies: table(Row, { primaryKey: 'id' }) },
    on: { Priced: (tx, { data }) => void tx.copies.put(data) },
  });
  const store = createStore({ ...definitions, projections: [copies] });
  const row = { id: 'a', ...RIGHT };
  store.transact((tx) => [tx.prices.insert(row), tx.emit('Priced', row), tx.emit('Changed', row)]);
  expect(store.now().copies.get('a')).toEqual(row);
  expect(errorOf(() => store.transact((tx) => tx.prices.put({ id: 'a', ...MISSPELT }))).path).toBe('discuont');
  expect(errorOf(() => store.transact((tx) => tx.emit('Changed', { id: 'a', ...MISSPELT }))).path).toBe('discuont');
  expect(errorOf(() => store.transact((tx) => tx.prices.update('a', { cents: -1 }))).code).toBe('RowInvalid');
  const snapshot = await readSnapshot(await store.snapshot().toBytes());
  expect(
    createStore({ ...definitions, projections: [copies], snapshot })
      .now()
      .prices.get('a'),
  ).toEqual(row);
});

it('an intersection with a tagged union is the codec of rows', async () => {
  const Kind = t.union([t.type({ kind: t.literal('card'), last4: t.string }), t.type({ kind: t.literal('cash') })]);
  const tables = { paid: table(t.intersection([t.type({ id: t.string }), Kind]), { primaryKey: 'id' }) };
  const store = createStore({ tables });
  const row = { id: 'a', kind: 'card', last4: '1234' } as const;
  store.transact((tx) => tx.paid.put(row));
  expect(errorOf(() => store.transact((tx) => tx.paid.put({ ...row, kind: 'cash' } as never))).path).toBe('last4');
  const snapshot = await readSnapshot(await store.snapshot().toBytes());
  expect(createStore({ tables, snapshot }).now().paid.get('a')).toEqual(row);
});

describe.each<t.Mixed>([Price, t.intersection([Either, Discount])])(
  'an unknown field that 0.12 stored in $name',
  (codec) => {
    const definitions = definitionsOf(codec);

    it('is read, folded and kept in updates, but not copied to a new row', async () => {
      const copies = projection({
        name: 'copies',
        sources: definitions.tables,
        tables: { copies: definitionsOf(codec).tables.offers },
        on: { changes: { offers: (tx, { after }) => void tx.copies.put(after!) } },
      });
      const old = createStore({ ...definitions, projections: [copies], ...olderRules({}) });
      old.transact((tx) => [tx.offers.insert(offer(MISSPELT)), tx.emit('Offered', offer(MISSPELT))]);
      const snapshot = await readSnapshot(await old.snapshot().toBytes());
      const store = createStore({ ...definitions, snapshot, projections: [copies] });
      store.transact((tx) => tx.offers.update('a', { seen: 1 }));
      store.transact((tx) => tx.offers.put(tx.offers.update('a', (row) => ({ ...row, seen: row.seen + 1 }))));
      expect(store.now().copies.get('a')).toEqual({ ...offer(MISSPELT), seen: 2 });
      expect(errorOf(() => store.transact((tx) => tx.offers.put(offer(MISSPELT, 'b')))).code).toBe('UnknownField');
    });

    it.each([{}, { version: 2, upcasts: { 1: { codec, to: t.identity } } }])(
      'leaves the outcome of an entry, also through an upcast',
      (options) => {
        const { tables } = definitions;
        const machine = (input: t.Mixed, own: object) =>
          createFsm({ tables, commands: { echo: commandOn(tables)(input, (_tx, price) => price, own) } });
        const newer = machine(codec, options);
        const data = machine(t.unknown, {}).encode('echo', MISSPELT);
        expect(newer.apply({ index: 1, term: 1, data })).toMatchObject({ status: 'accepted', value: MISSPELT });
        expect(errorOf(() => newer.encode('echo', MISSPELT)).path).toBe('discuont');
      },
    );
  },
);
