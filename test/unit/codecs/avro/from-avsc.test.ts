import { Buffer } from 'node:buffer';

import avsc from 'avsc';
import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { avro, fromAvsc } from '../../../../src/entries/avro.js';
import { createStore, table, valueCoder } from '../../../../src/entries/index.js';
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

  it('makes a row of a record that a table would refuse', () => {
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

it('avsc decodes a message of valueCoder by the schema of the coder', () => {
  const coder = valueCoder(t.type({ status: t.keyof({ PENDING: null, PAID: null, CANCELLED: null }) }), avro);
  const reader = avsc.Type.forSchema(coder.schema as avsc.Schema);
  const decoded: unknown = reader.fromBuffer(Buffer.from(coder.encode({ status: 'PENDING' })));
  expect(fromAvsc(decoded)).toStrictEqual({ status: 'PENDING' });
});
