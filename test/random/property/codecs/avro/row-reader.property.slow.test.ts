import { Buffer } from 'node:buffer';

import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect, it } from 'vitest';

import { avro } from '../../../../../src/codecs/avro/avro-codec.js';
import { avscTypeOf } from '../../../../../src/codecs/avro/avsc-type.js';
import { rowReader } from '../../../../../src/codecs/avro/row-reader.js';
import { ByteReader } from '../../../../../src/codecs/bytes/byte-reader.js';
import { shapeOf } from '../../../../../src/codecs/shapes/shape-from-codec.js';
import type { RecordShape } from '../../../../../src/codecs/shapes/shape.js';
import { date } from '../../../../../src/entries/index.js';
import { texts } from '../../../../support/codecs/random-codecs.js';
import { encodeRow, expectEqualRows, normalizeRows } from '../../../../support/codecs/row-codec-properties.js';
import { runs } from '../../../../support/setup/runs.js';

const strings = fc.oneof(texts, fc.string({ maxLength: 70, size: 'max' }));

/** Each type that the compiled reader knows. An enum that is used twice would be a reference, which it leaves out. */
const typesOf = (prefix: string) => ({
  [`${prefix}text`]: { codec: t.string, values: strings },
  [`${prefix}flag`]: { codec: t.boolean, values: fc.boolean() },
  [`${prefix}number`]: { codec: t.number, values: fc.double() },
  [`${prefix}int`]: { codec: t.Int, values: fc.oneof(fc.integer(), fc.maxSafeInteger()) },
  [`${prefix}time`]: { codec: date, values: fc.date({ noInvalidDate: true }) },
  [`${prefix}state`]: {
    codec: t.keyof({ [`${prefix}open`]: null, 'a "b"': null }),
    values: fc.constantFrom(`${prefix}open`, 'a "b"'),
  },
  [`${prefix}list`]: { codec: t.array(t.string), values: fc.array(strings) },
});

const [required, optional] = [typesOf(''), typesOf('a ')];
const pick = (types: object, part: string) =>
  Object.fromEntries(Object.entries(types).map(([name, type]) => [name, type[part]]));

const codec = t.exact(t.intersection([t.type(pick(required, 'codec')), t.partial(pick(optional, 'codec'))]));
const shape = shapeOf(codec) as RecordShape;
const rows = fc
  .record(pick({ ...required, ...optional }, 'values'), { requiredKeys: Object.keys(required) })
  .map((row) => normalizeRows(codec, [row])[0])
  .filter((row) => row !== undefined);

it('reads every row without avsc', async () => {
  const read = rowReader(shape, [])!;
  const property = fc.property(rows, (row) => {
    const from = new ByteReader(encodeRow(avro, shape, row));
    expectEqualRows(read(from), row);
    expect(from.done).toBe(true);
  });
  await fc.assert(property, { numRuns: runs(2000) });
});

it('decodes corrupted bytes as avsc does, or throws Damaged', async () => {
  const read = rowReader(shape, [])!;
  const { type } = avscTypeOf(shape, 'tests');
  const property = fc.property(rows, fc.nat(), fc.nat(255), (row, at, byte) => {
    const bytes = encodeRow(avro, shape, row);
    bytes[at % bytes.length] = byte;
    const from = new ByteReader(bytes);
    let found: unknown;
    try {
      found = read(from);
    } catch (error) {
      expect(error).toMatchObject({ code: 'Damaged' });
      return;
    }
    const { value, offset } = type.decode(Buffer.from(bytes), 0);
    expectEqualRows(found, value);
    expect(from.at).toBe(offset);
  });
  await fc.assert(property, { numRuns: runs(5000) });
});

it('leaves to avsc an integer beyond 2^53, and a list of several blocks', () => {
  const own = shapeOf(t.strict({ int: t.Int, list: t.array(t.string) }));
  const read = (bytes: Uint8Array) => avro.coder(own, 'tests').read(new ByteReader(bytes));
  expect(read(encodeRow(avro, own, { int: 2 ** 60, list: [] }))).toEqual({ int: 2 ** 60, list: [] });
  expect(read(Uint8Array.of(2, 2, 2, 0x61, 2, 2, 0x62, 0))).toEqual({ int: 1, list: ['a', 'b'] });
});

it('reads rows without optional fields, and treats the names of fields as text', async () => {
  const types = { ...typesOf('": 1, `${a}`\\\n'), 7: { codec: t.string, values: strings } };
  const own = t.strict(pick(types, 'codec'));
  const ownShape = shapeOf(own) as RecordShape;
  const read = rowReader(ownShape, [])!;
  const property = fc.property(fc.record(pick(types, 'values')), (given) => {
    for (const row of normalizeRows(own, [given]))
      expectEqualRows(read(new ByteReader(encodeRow(avro, ownShape, row))), row);
  });
  await fc.assert(property, { numRuns: runs(200) });
});
