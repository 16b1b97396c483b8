import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { ByteReader } from '../../../../src/codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../../../src/codecs/bytes/byte-writer.js';
import { json } from '../../../../src/codecs/json/json-codec.js';
import { shapeIncompatibilities } from '../../../../src/codecs/evolution/schema-resolution.js';
import { date } from '../../../../src/codecs/values/date-and-bytes.js';
import { shapeOf } from '../../../../src/codecs/shapes/shape-from-codec.js';

const rowShape = (codec: t.Mixed) => shapeOf(t.type({ f: codec }));
const problems = (writer: t.Mixed, reader: t.Mixed): string[] =>
  shapeIncompatibilities(rowShape(writer), rowShape(reader)).map(({ reason }) => reason);

/** Encodes a row with one codec, and decodes it with another. */
function readAs(writer: t.Mixed, reader: t.Mixed, f: unknown): unknown {
  const to = new ByteWriter();
  json.coder(rowShape(writer), 'tests').write({ f }, to);
  return json.resolver(rowShape(writer), rowShape(reader), 'tests')(new ByteReader(to.since(0)));
}

const Circle = t.type({ kind: t.literal('circle'), r: t.number });
const Square = t.type({ kind: t.literal('square'), a: t.number });

describe('reading rows with another codec', () => {
  it('reports every incompatibility with its path', () => {
    const writer = t.type({ id: t.string, n: t.number, gone: t.string, list: t.array(t.string), at: date });
    const reader = t.type({
      id: t.Int,
      n: t.Int,
      list: t.array(t.boolean),
      at: t.union([date, t.null]),
      more: t.string,
    });
    expect(problems(writer, reader)).toEqual([
      'row.f.id: was written as string, which cannot be read as int',
      'row.f.n: was written as number, which cannot be read as int',
      'row.f.list.item: was written as string, which cannot be read as boolean',
      'row.f.more: is required but missing in the stored rows: if it was called gone, say so in the option ' +
        "`fields`: { 'f.more': { aliases: ['gone'] } }. If it is new, make it optional, or give it a default in the " +
        "option `fields`: { 'f.more': { default: … } }",
    ]);
  });

  it('rejects a required field that was optional', () => {
    expect(problems(t.union([t.string, t.undefined]), t.string)).toEqual([
      'row.f: is required but may be missing in the stored rows: give it a default in the option `fields`: ' +
        '{ f: { default: … } }',
    ]);
    expect(() => readAs(t.union([t.string, t.undefined]), t.string, undefined)).toThrow(
      expect.objectContaining({ code: 'SchemaIncompatible' }),
    );
  });

  it('reports a dropped union branch, and rejects its rows', () => {
    const writer = t.union([Circle, Square]);
    expect(problems(writer, Circle)).toEqual([
      'row.f.kind: may be square, which the current definition does not allow',
      expect.any(String),
    ]);
    expect(readAs(writer, Circle, { kind: 'circle', r: 1 })).toEqual({ f: { kind: 'circle', r: 1 } });
    expect(() => readAs(writer, Circle, { kind: 'square', a: 1 })).toThrow(
      expect.objectContaining({ code: 'SchemaIncompatible' }),
    );
    const Name = t.type({ kind: t.literal('name') });
    expect(problems(writer, t.union([Circle, Name]))).toEqual([
      'row.f: may be record Row.f.tag.square, for which the current union has no branch',
    ]);
  });

  it('reports a dropped literal, and rejects its rows', () => {
    const [writer, reader] = [t.keyof({ a: null, b: null }), t.keyof({ a: null })];
    expect(problems(writer, reader)).toEqual(['row.f: may be b, which the current definition does not allow']);
    expect(readAs(writer, reader, 'a')).toEqual({ f: 'a' });
    expect(() => readAs(writer, reader, 'b')).toThrow(expect.objectContaining({ code: 'SchemaIncompatible' }));
  });

  it('rejects a bigint that a number cannot hold exactly', () => {
    expect(problems(t.bigint, t.Int)).toEqual([]);
    expect(() => readAs(t.bigint, t.Int, 2n ** 60n)).toThrow(expect.objectContaining({ code: 'SchemaIncompatible' }));
  });

  it('matches renamed union branches by their fields', () => {
    const writer = t.union([t.type({ a: t.string }, 'A'), t.type({ b: t.string }, 'B')]);
    const reader = t.union([t.type({ b: t.string }, 'New B'), t.type({ a: t.string }, 'New A')]);
    expect(problems(writer, reader)).toEqual([]);
    expect(readAs(writer, reader, { b: 'x' })).toEqual({ f: { b: 'x' } });
  });

  it('returns the fields in the order of the reading codec', () => {
    const row = readAs(t.type({ a: t.string, b: t.string }), t.type({ b: t.string, a: t.string }), { a: '1', b: '2' });
    expect(Object.keys((row as { readonly f: object }).f)).toEqual(['b', 'a']);
  });

  it('rejects schemas that are too complex to compare', () => {
    const fields = Array.from({ length: 2_000 }, (_, i) => ({
      name: `f${i}`,
      optional: true,
      shape: {
        kind: 'record' as const,
        name: `T${i}`,
        fields: [
          {
            name: 'next',
            optional: true,
            shape: i === 0 ? { kind: 'null' as const } : { kind: 'ref' as const, name: `T${i - 1}` },
          },
        ],
      },
    }));
    const writer = { kind: 'record' as const, name: 'Row', fields };
    const self = {
      kind: 'record' as const,
      name: 'Self',
      fields: [{ name: 'next', optional: true, shape: { kind: 'ref' as const, name: 'Self' } }],
    };
    const reader = { kind: 'record' as const, name: 'Row', fields: [{ name: 'f1999', optional: true, shape: self }] };
    expect(shapeIncompatibilities(writer, reader)).toEqual([
      { reason: expect.stringContaining('too complex') as string },
    ]);
  });

  it('supports recursive types', () => {
    const tree = (leaf: t.Mixed): t.Mixed =>
      t.recursion<unknown>('Tree', (self) => t.type({ leaf, kids: t.array(self) }) as t.Mixed);
    expect(problems(tree(t.Int), tree(t.number))).toEqual([]);
    expect(problems(tree(t.string), tree(t.number))).toHaveLength(1);
    const value = { leaf: 1, kids: [{ leaf: 2, kids: [] }] };
    expect(readAs(tree(t.Int), tree(t.union([t.number, t.null])), value)).toEqual({ f: value });
  });
});

it('flags a fault about plain data, but not one about the value "plain"', () => {
  const isFlagged = (writer: t.Mixed, reader: t.Mixed) =>
    shapeIncompatibilities(rowShape(writer), rowShape(reader)).some((fault) => fault.isAboutPlainData === true);
  expect(isFlagged(t.unknown, t.string)).toBe(true);
  expect(isFlagged(t.unknown, t.union([t.string, t.number]))).toBe(true);
  expect(isFlagged(t.keyof({ plain: null, rich: null }), t.literal('rich'))).toBe(false);
});
