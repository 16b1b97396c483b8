import { Buffer } from 'node:buffer';

import avsc from 'avsc';
import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { avro, fromAvsc } from '../../../../src/entries/avro.js';
import { createStore, date, table, valueCoder } from '../../../../src/entries/index.js';
import { errorOf } from '../../../support/assertions/thrown-errors.js';

const schema: avsc.Schema = {
  type: 'record',
  name: 'shop.Part',
  fields: [
    { name: 'id', type: 'string' },
    { name: 'unwrap', type: ['null', 'bytes'] },
    { name: 'constructor', type: { type: 'map', values: ['null', 'string'] } },
    { name: 'parts', type: { type: 'array', items: ['string', 'Part'] } },
  ],
};
const inner = { id: 'b', unwrap: null, constructor: { string: null }, parts: [] };
const part = { id: 'a', unwrap: Uint8Array.of(1), constructor: { string: 'x' }, parts: ['c', inner] };
const message = avsc.Type.forSchema(schema).toBuffer({ ...part, unwrap: Buffer.of(1) });

describe.each([true, false])('fromAvsc with wrapUnions: %s', (wrapUnions) => {
  const decoded: unknown = avsc.Type.forSchema(schema, { wrapUnions }).fromBuffer(message);

  it('converts a record decoded by avsc, which a table would refuse, into a valid row', () => {
    const Part = t.type({ id: t.string, value: t.unknown });
    using store = createStore({ tables: { parts: table(Part, { primaryKey: 'id' }) } });
    const row = { id: 'a', value: decoded };
    expect(errorOf(() => store.transact((tx) => tx.parts.insert(row))).code).toBe('RowInvalid');
    store.transact((tx) => tx.parts.insert(fromAvsc(row)));
    expect(store.now().parts.size).toBe(1);
    expect(fromAvsc(decoded)).toEqual(part);
  });

  it('omits the nulls of records, but not of maps', () => {
    const parts = ['c', { id: 'b', constructor: { string: null }, parts: [] }];
    expect(fromAvsc(decoded, { omitNulls: true })).toEqual({ ...part, parts });
  });
});

it('fromAvsc leaves the values of logical types alone', () => {
  for (const value of [new Date(1), 1n, new Set([1])]) expect(fromAvsc(value)).toBe(value);
});

function decode(writer: unknown, bytes: Uint8Array, wrapUnions: 'auto' | 'always' = 'auto'): unknown {
  return avsc.Type.forSchema(writer as avsc.Schema, { wrapUnions }).fromBuffer(Buffer.from(bytes));
}

describe.each(['auto', 'always'] as const)('fromAvsc of values from memoir with wrapUnions: %s', (wrapUnions) => {
  const Point = t.type({ 'a-b': date }, 'Point');
  const point = { 'a-b': new Date(5) };
  const Note = t.union([t.string, t.null]);

  it.each<[string, t.Mixed, unknown[]]>([
    ['literals', t.union([t.literal('in-progress'), t.literal(2), t.literal(true)]), ['in-progress', 2, true]],
    ['optional fields', t.partial({ a: Note, b: date }), [{}, { a: null }, { a: 'x', b: new Date(1) }]],
    ['plain data', t.type({ a: t.unknown, b: t.string }), [{ a: { c: [1n] }, b: '{}' }]],
    ['tuples', t.tuple([Point, t.array(Point), t.record(t.string, Point)]), [[point, [point], { _x2d_: point }]]],
    ['unions', t.union([t.number, t.bigint, t.boolean, t.null, Point]), [1, 1n, false, null, point]],
  ])('restores %s', (_, codec, values) => {
    const coder = valueCoder(codec, avro);
    for (const value of values)
      expect(fromAvsc(decode(coder.schema, coder.encode(value), wrapUnions), { schema: coder.schema })).toStrictEqual(
        value,
      );
  });
});

it('fromAvsc reads older bytes by their saved schema, and refuses them without it', () => {
  const before = valueCoder(t.type({ status: t.keyof({ new: null, paid: null }) }), avro);
  const after = valueCoder(t.type({ status: t.keyof({ new: null, paid: null, cancelled: null }) }), avro);
  const saved: unknown = JSON.parse(JSON.stringify(before.schema));
  const decoded = decode(saved, before.encode({ status: 'new' }));
  expect(after.decode(after.encode(fromAvsc(decoded, { schema: saved })))).toEqual({ status: 'new' });
  for (const options of [{}, { schema }]) expect(errorOf(() => fromAvsc(decoded, options)).code).toBe('OptionInvalid');
});

it('fromAvsc refuses a long that avsc may have misread', () => {
  const coder = valueCoder(t.bigint, avro);
  const decoded = decode(coder.schema, coder.encode(-(2n ** 52n) - 1n));
  expect(() => fromAvsc(decoded, { schema: coder.schema })).toThrow('inexactly');
});

it('fromAvsc keeps the name of a branch in a new field', () => {
  const decoded = decode(schema, message, 'always');
  expect(fromAvsc(decoded, { branchField: 'kind' })).toEqual({
    ...part,
    parts: ['c', { ...inner, kind: 'shop.Part' }],
  });
  expect(() => fromAvsc(decoded, { branchField: 'id' })).toThrow('would overwrite');
});
