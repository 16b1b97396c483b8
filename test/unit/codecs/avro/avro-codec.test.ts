import { Buffer } from 'node:buffer';

import avsc from 'avsc';
import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { bytes, createStore, date, readSnapshot, table } from 'memoir';
import { avro } from 'memoir/avro';

import type { RowCoder } from '../../../../src/codecs/schema/byte-codec.js';
import { ByteReader } from '../../../../src/codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../../../src/codecs/bytes/byte-writer.js';
import { shapeOf } from '../../../../src/codecs/shapes/shape-from-codec.js';

// Most tests first show a defect of avsc, and then that rows do not have it.

const coderOf = (codec: t.Mixed): RowCoder => avro.coder(shapeOf(t.type({ f: codec })), 'tests');

function bytesOf(coder: RowCoder, row: unknown): Uint8Array {
  const to = new ByteWriter(1);
  coder.write(row, to);
  return to.since(0);
}

function roundTrip(codec: t.Mixed, value: unknown): unknown {
  const coder = coderOf(codec);
  return (coder.read(new ByteReader(bytesOf(coder, { f: value }))) as { readonly f: unknown }).f;
}

/** The row that `encoded` decodes to, or the error. */
function resultOf(codec: t.Mixed, encoded: readonly number[]): unknown {
  try {
    return coderOf(codec).read(new ByteReader(Uint8Array.from(encoded)));
  } catch (error) {
    return error;
  }
}

/** A forged item count of 2^31. */
const FORGED = [0x80, 0x80, 0x80, 0x80, 0x10];

const plain = (schema: avsc.Schema): avsc.Type => avsc.Type.forSchema(schema, { wrapUnions: true });
const copyOf = (type: avsc.Type, value: unknown): unknown => type.fromBuffer(type.toBuffer(value)) as unknown;

describe('the Avro codec', () => {
  it('keeps integers beyond 2^52, and their sign', () => {
    expect(copyOf(plain('long'), -(2 ** 52) - 1)).toBe(2 ** 52);
    for (const value of [-(2 ** 52) - 1, -(2 ** 53) + 1, 2 ** 53 - 1, 2 ** 60, -(2 ** 63)])
      expect(roundTrip(t.Int, value)).toBe(value);
    expect(roundTrip(date, new Date(-8.64e15))).toEqual(new Date(-8.64e15));
  });

  it('keeps NaN and integers beyond 2^52 in optional fields of a snapshot', async () => {
    const row = { id: 'a', real: Number.NaN, low: -(2 ** 53) + 1, high: 2 ** 52 };
    const Row = t.intersection([t.strict({ id: t.string }), t.partial({ real: t.number, low: t.Int, high: t.Int })]);
    const tables = { rows: table(Row, { primaryKey: 'id' }) };
    const store = createStore({ tables, codec: avro });
    store.transact((tx) => tx.rows.insert(row));
    const snapshot = await readSnapshot(await store.snapshot().toBytes(), { codec: avro });
    expect(createStore({ tables, codec: avro, snapshot }).now().rows.get('a')).toEqual(row);
  });

  it('encodes 64-bit integers, and rejects larger ones', () => {
    for (const value of [-(2n ** 63n), 2n ** 63n - 1n, -1n, 0n]) expect(roundTrip(t.bigint, value)).toBe(value);
    const beyond = expect.objectContaining({
      code: 'RowInvalid',
      message: expect.stringContaining('64 bits') as string,
    }) as Error;
    expect(() => roundTrip(t.bigint, 2n ** 63n)).toThrow(beyond);
    expect(() => roundTrip(t.Int, 1e19)).toThrow(beyond);
  });

  it('accepts field names with quotes, escapes and keywords', () => {
    for (const name of ['"', '\\', "'] = 1; throw 1; //", '\n', '\u2028', '`${1}`', 'a-b', '', 'made', 'tap', 't0']) {
      for (const codec of [t.strict({ [name]: t.string }), t.exact(t.partial({ [name]: t.string, b: t.string }))]) {
        expect(roundTrip(codec, { [name]: 'x' }), name).toEqual({ [name]: 'x' });
      }
    }
  });

  it('keeps __proto__ as a map key and as a field name', () => {
    const own = (value: unknown): object => Object.defineProperty({}, '__proto__', { value, enumerable: true });
    const map = copyOf(plain({ type: 'map', values: 'double' }), own(1)) as object;
    expect(Object.hasOwn(map, '__proto__')).toBe(false);
    const read = roundTrip(t.record(t.string, t.number), own(1)) as object;
    expect(Object.hasOwn(read, '__proto__')).toBe(true);
    const field = roundTrip(t.type(own(t.record(t.string, t.number)) as t.Props), own({ a: 1 })) as object;
    expect(Object.hasOwn(field, '__proto__')).toBe(true);
    expect(roundTrip(t.exact(t.partial({ ['__proto__']: t.string })), own('a'))).toEqual(own('a'));
    expect(Object.getPrototypeOf(field)).toBe(Object.prototype);
  });

  it('accepts literals and fields named like members of Object.prototype', () => {
    expect(() => plain({ type: 'enum', name: 'E', symbols: ['constructor'] })).toThrow('duplicate');
    expect(roundTrip(t.keyof({ constructor: null, toString: null }), 'toString')).toBe('toString');
    expect(roundTrip(t.type({ constructor: t.string }), { constructor: 'a' })).toEqual({ constructor: 'a' });
  });

  it('encodes any Uint8Array, and decodes a copy', () => {
    expect(() => plain('bytes').toBuffer(Uint8Array.of(1))).toThrow('invalid');
    const read = roundTrip(bytes, Uint8Array.of(1, 2));
    expect(read).toStrictEqual(Uint8Array.of(1, 2));
    expect((read as Uint8Array).buffer.byteLength).toBe(2);
  });

  it('decodes plain objects', () => {
    const record = plain({ type: 'record', name: 'R', fields: [{ name: 'a', type: 'double' }] });
    expect(Object.getPrototypeOf(copyOf(record, { a: 1 }))).not.toBe(Object.prototype);
    expect(Object.getPrototypeOf(roundTrip(t.type({ a: t.number }), { a: 1 }))).toBe(Object.prototype);
  });

  it('keeps U+FFFD, and rejects invalid UTF-8', () => {
    expect(plain('string').fromBuffer(Buffer.from([4, 0xed, 0xa0]))).toBe('\ufffd\ufffd');
    expect(roundTrip(t.string, 'a\ufffdb')).toBe('a\ufffdb');
    for (const encoded of [
      [4, 0xed, 0xa0],
      [2, 0xff],
      [6, 0xed, 0xa0, 0x80],
    ])
      expect(resultOf(t.string, encoded)).toMatchObject({
        code: 'Damaged',
        message: expect.stringContaining('UTF-8') as string,
      });
  });

  it('encodes every NaN with the same bits', () => {
    const odd = new Float64Array(new BigUint64Array([0xfff8_0000_0000_0001n]).buffer)[0];
    const coder = coderOf(t.number);
    expect([...bytesOf(coder, { f: odd })]).toEqual([0, 0, 0, 0, 0, 0, 0xf8, 0x7f]);
  });

  it('distinguishes missing fields from null', () => {
    const coder = coderOf(t.union([t.string, t.null, t.undefined]));
    for (const row of [{}, { f: null }, { f: '' }])
      expect(coder.read(new ByteReader(bytesOf(coder, row)))).toStrictEqual(row);
  });
});

describe('decoding invalid Avro', () => {
  it.each<[string, t.Mixed, number[]]>([
    ['an array with 2^31 items', t.array(t.boolean), FORGED],
    ['an array with a negative length', t.array(t.boolean), [0xff, 0xff, 0xff, 0xff, 0x0f, 2]],
    ['an array with an endless length', t.array(t.boolean), Array<number>(400).fill(0xff)],
    ['a map with 2^31 entries', t.record(t.string, t.number), FORGED],
    ['a string of 2^31 bytes', t.string, FORGED],
    ['a string with a negative length', t.string, [1]],
    ['2^31 bytes', bytes, FORGED],
    ['an unknown literal', t.literal('a'), [2]],
    ['an unknown union branch', t.union([t.string, t.null]), [6]],
    ['a date out of range', date, [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1]],
    ['an integer of more than 64 bits', t.bigint, Array<number>(12).fill(0xff)],
    ['a t.unknown field that is not JSON', t.unknown, [2, 2, 0x7b]],
  ])('throws Damaged for %s', (_, codec, encoded) => {
    expect(resultOf(codec, encoded)).toMatchObject({ name: 'Error', code: 'Damaged' });
  });

  it('throws Damaged for values that are nested too deeply', () => {
    const Nest: t.Mixed = t.recursion<unknown>('Nest', (self) => t.type({ all: t.array(self) }) as t.Mixed);
    expect(resultOf(Nest, Array<number>(200_000).fill(2))).toMatchObject({ code: 'Damaged' });
  });
});

describe('encoded rows', () => {
  it('can follow each other in a buffer', () => {
    const coder = coderOf(t.string);
    const to = new ByteWriter(1);
    to.byte(7);
    for (const f of ['a', 'b'.repeat(1000)]) coder.write({ f }, to);
    to.byte(8);
    const from = new ByteReader(to.since(0), 1, to.at - 1);
    expect([coder.read(from), coder.read(from)]).toEqual([{ f: 'a' }, { f: 'b'.repeat(1000) }]);
    expect(from.done).toBe(true);
  });

  it('can be decoded by avsc with the schema', () => {
    const codec = t.type({ 'a-b': t.Int, at: date, next: t.union([t.string, t.undefined]) });
    const coder = avro.coder(shapeOf(codec), 'my.rows');
    expect(coder.schema).toEqual({
      type: 'record',
      name: 'my.rows.Row',
      fields: [
        { name: 'a_x2d_b', type: 'long' },
        { name: 'at', type: { type: 'long', logicalType: 'timestamp-millis' } },
        { name: 'next', type: ['null', 'string'], default: null },
      ],
    });
    const type = avsc.Type.forSchema(coder.schema as avsc.Schema);
    const row = { 'a-b': 1, at: new Date(5) };
    expect({ ...(type.fromBuffer(Buffer.from(bytesOf(coder, row))) as object) }).toEqual({
      a_x2d_b: 1,
      at: 5,
      next: null,
    });
  });
});

describe('a snapshot in Avro', () => {
  it.each([
    [t.bigint, 2n ** 70n],
    [t.Int, 1e19],
  ] as const)(
    'rejects an integer of more than 64 bits, and names the table, the field and the value: %#',
    async (codec, n) => {
      const rows = table(t.strict({ k: t.string, n: codec }), { primaryKey: 'k' });
      const store = createStore({ tables: { rows }, codec: avro });
      store.transact((tx) => tx.rows.insert({ k: 'a', n }));
      const message = expect.stringContaining(`a row of rows at offset 1: n is ${n}, and Avro holds 64 bits`) as string;
      await expect(store.snapshot().toBytes()).rejects.toMatchObject({ code: 'RowInvalid', table: 'rows', message });
      store.transact((tx) => tx.rows.delete('a'), { id: 'gone' });
      await expect(store.snapshot().toBytes()).rejects.toMatchObject({ code: 'RowInvalid' });
    },
  );
});
