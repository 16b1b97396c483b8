/**
 * Encodes rows of random codecs as Avro. Names and values are chosen to be difficult: reserved names, and values at the
 * limits of their types. The library avsc, used directly, checks that other tools can read the bytes with the schema.
 */
import { Buffer } from 'node:buffer';

import avsc from 'avsc';
import * as fc from 'fast-check';
import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { avro } from 'memoir/avro';

import { avscTypeOf } from '../../../../../src/codecs/avro/avsc-type.js';
import { shapeOf } from '../../../../../src/codecs/shapes/shape-from-codec.js';
import { avroTypeName, namedShapes, type NamedShapes } from '../../../../../src/codecs/shapes/named-shapes.js';
import { plainToJson } from '../../../../../src/codecs/values/plain-json.js';
import { avroName } from '../../../../../src/codecs/shapes/avro-names.js';
import type { Shape } from '../../../../../src/codecs/shapes/shape.js';
import { checkSchemaResolution } from '../../../../support/codecs/schema-resolution-properties.js';
import {
  checkRoundTrip,
  shapedRows,
  checkDamagedBytes,
  checkBothEncodings,
  checkBothEncodingsOfTexts,
  checkCanonicalBytes,
  encodeRow,
} from '../../../../support/codecs/row-codec-properties.js';
import { runs } from '../../../../support/setup/runs.js';

describe('rows encoded as Avro', () => {
  it('decode to equal rows', () => checkRoundTrip(avro));

  it('have equal bytes if the rows are equal', () => checkCanonicalBytes(avro));

  it('can be decoded after the codec has changed', () => checkSchemaResolution(avro));

  it('decode to a row or throw Damaged if their bytes are changed or truncated', () => checkDamagedBytes(avro));

  it('have the same bytes if they are written together with their canonical encoding', () => checkBothEncodings(avro));

  it('are unaffected by also writing canonical bytes, for any string length', () => checkBothEncodingsOfTexts(avro));

  it('have the bytes that avsc makes', async () => {
    const check = (shape: Shape, row: unknown) => {
      const { type } = avscTypeOf(shape, 'tests');
      expect(encodeRow(avro, shape, row)).toEqual(new Uint8Array(type.toBuffer(row)));
    };
    const property = fc.property(shapedRows, ({ shape, rows }) => rows.forEach((row) => check(shape, row)));
    await fc.assert(property, { numRuns: runs(200) });
    const Row = t.intersection([
      t.strict({ text: t.string, n: t.number, list: t.array(t.string), state: t.keyof({ on: null, 'o"ff': null }) }),
      t.partial({ more: t.string, state2: t.keyof({ a: null, b: null, c: null }) }),
    ]);
    for (const unit of ['a', 'ü'])
      for (const length of [0, 62, 63, 64, 1024, 9000]) {
        const text = unit.repeat(length);
        check(shapeOf(Row), { text, n: Number.NaN, list: [text, 'b'], state: 'on', more: text });
        check(shapeOf(Row), { text, n: length, list: [], state: 'o"ff', state2: 'c' });
      }
  });

  it('can be decoded by avsc with the schema alone', async () => {
    await fc.assert(
      fc.property(shapedRows, ({ shape, rows }) => {
        const { schema } = avro.coder(shape, 'tests.rows');
        const type = avsc.Type.forSchema(JSON.parse(JSON.stringify(schema)) as avsc.Schema, { wrapUnions: 'always' });
        const names = namedShapes(shape);
        for (const row of rows) {
          const bytes = Buffer.from(encodeRow(avro, shape, row));
          let decoded: unknown;
          try {
            decoded = type.fromBuffer(bytes);
          } catch (error) {
            // avsc cannot decode integers beyond 2^53.
            expect((error as Error).message).toContain('potential precision loss');
            continue;
          }
          expectDecoded(decoded, row, shape, names);
        }
      }),
      { numRuns: runs(200) },
    );
  });
});

/** Compares a value decoded by avsc with the row. */
function expectDecoded(decoded: unknown, row: unknown, shape: Shape, names: NamedShapes): void {
  const data = decoded as Record<string, unknown>;
  switch (shape.kind) {
    case 'ref':
      return expectDecoded(decoded, row, names.get(shape.name)!, names);
    case 'date':
    case 'int':
    case 'bigint': {
      const whole = Number(row instanceof Date ? row.getTime() : row);
      // avsc decodes smaller integers incorrectly.
      if (whole > -(2 ** 52)) expect(decoded).toBe(whole);
      return;
    }
    case 'plain':
      return expect(decoded).toBe(plainToJson(row));
    case 'bytes':
      return expect([...(decoded as Uint8Array)]).toEqual([...(row as Uint8Array)]);
    case 'enum':
      return expect(decoded).toSatisfy((symbol) => typeof row !== 'string' || symbol === avroName(row));
    case 'list':
      expect(decoded).toHaveLength((row as unknown[]).length);
      return (row as unknown[]).forEach((item, i) => expectDecoded((decoded as unknown[])[i], item, shape.item, names));
    case 'map':
      for (const [name, item] of Object.entries(row as object))
        if (name !== '__proto__') expectDecoded(data[name], item, shape.item, names);
      return;
    case 'tuple':
      return shape.items.forEach((item, i) =>
        expectDecoded(data[avroName(String(i))], (row as unknown[])[i], item, names),
      );
    case 'record':
      for (const { name, shape: field, optional } of shape.fields) {
        const expected = Object.hasOwn(row as object, name) ? (row as Record<string, unknown>)[name] : undefined;
        const actual = data[avroName(name)];
        if (expected === undefined) expect(actual).toBe(null);
        else expectDecoded(optional ? unwrapOptional(actual, field) : actual, expected, field, names);
      }
      return;
    case 'union': {
      if (row === null) return expect(decoded).toBe(null);
      const [[name, value]] = Object.entries(decoded as object) as [[string, unknown]];
      const branch = shape.branches.find(
        (one) => ('name' in one ? `tests.rows.${one.name}` : avroTypeName(one)) === name,
      );
      return expectDecoded(value, row, branch!, names);
    }
    default:
      return expect(decoded).toBe(row);
  }
}

/** The value of an optional field. If it can also be null, it is wrapped in a record. */
function unwrapOptional(decoded: unknown, field: Shape): unknown {
  const [[name, value]] = Object.entries(decoded as object) as [[string, unknown]];
  if (name.endsWith('.some')) return (value as { readonly value: unknown }).value;
  return field.kind === 'union' ? decoded : value;
}
