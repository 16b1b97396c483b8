import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect } from 'vitest';

import type { ByteCodec } from '../../../src/codecs/schema/byte-codec.js';
import { ByteReader } from '../../../src/codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../../src/codecs/bytes/byte-writer.js';
import { writeCanonical } from '../../../src/codecs/values/canonical-bytes.js';
import type { Codec } from '../../../src/codecs/values/codec.js';
import { equalPlain } from '../../../src/codecs/values/equality.js';
import { ValueError } from '../../../src/codecs/bytes/value-error.js';
import { normalizer } from '../../../src/codecs/values/validate-and-copy.js';
import { shapeOf } from '../../../src/codecs/shapes/shape-from-codec.js';
import type { Shape } from '../../../src/codecs/shapes/shape.js';
import { TraversalLimits } from '../../../src/codecs/values/traversal-limits.js';
import { MemoirError } from '../../../src/platform/errors.js';
import { fromPairs, rows } from './random-codecs.js';
import { runs } from '../setup/runs.js';

// Properties of every `ByteCodec`, tested with random io-ts codecs and rows.

/** A codec, its shape, and rows in normal form. */
export interface ShapedRows {
  readonly codec: Codec;
  readonly shape: Shape;
  readonly rows: readonly unknown[];
}

/** The valid rows, in the normal form that a table stores. */
export function normalizeRows(codec: Codec, given: readonly unknown[]): unknown[] {
  return given.flatMap((row) => {
    try {
      return [normalizer(codec)(row, new TraversalLimits('RowInvalid'))];
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      return [];
    }
  });
}

/** Random shapes with rows. Codecs without a shape must be rejected with a path, and are left out. */
export const shapedRows: fc.Arbitrary<ShapedRows> = rows
  .chain(({ codec, values }) => fc.record({ codec: fc.constant(codec), given: fc.array(values, { maxLength: 4 }) }))
  .map(({ codec, given }) => shapedOf(codec, given))
  .filter((sample) => sample !== undefined);

function shapedOf(codec: Codec, given: readonly unknown[]): ShapedRows | undefined {
  let shape: Shape;
  try {
    shape = shapeOf(codec);
  } catch (error) {
    if (!(error instanceof MemoirError)) throw error;
    expect(error).toMatchObject({ code: 'DefinitionInvalid', path: expect.stringMatching(/^codec/) as string });
    return undefined;
  }
  return { codec, shape, rows: normalizeRows(codec, given) };
}

export function encodeRow(codec: ByteCodec, shape: Shape, row: unknown): Uint8Array {
  const to = new ByteWriter(1);
  codec.coder(shape, 'tests').write(row, to);
  return to.since(0);
}

/** A copy with the properties of all objects in reverse order. */
function reversed(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(reversed);
  if (typeof value !== 'object' || value === null || value instanceof Date || value instanceof Uint8Array) return value;
  return fromPairs(
    Object.entries(value)
      .reverse()
      .map(([name, item]) => [name, reversed(item)]),
  );
}

/** All nested objects whose prototype is not that of plain data. */
export function objectsOfClasses(value: unknown): unknown[] {
  if (typeof value !== 'object' || value === null) return [];
  const prototype: unknown = Object.getPrototypeOf(value);
  const plain = [Object.prototype, Array.prototype, Date.prototype, Uint8Array.prototype] as readonly unknown[];
  const own = plain.includes(prototype) ? [] : [value];
  return value instanceof Uint8Array ? own : [...own, ...Object.values(value).flatMap(objectsOfClasses)];
}

/** Compares two rows, including the signs of zeros and the prototypes. */
export function expectEqualRows(read: unknown, row: unknown): void {
  if (!equalPlain(read, row)) expect(read).toStrictEqual(row);
  expect(equalPlain(read, row)).toBe(true);
  expect(objectsOfClasses(read)).toEqual([]);
}

/** Decoded rows equal the encoded ones. */
export async function checkRoundTrip(codec: ByteCodec): Promise<void> {
  await fc.assert(
    fc.property(shapedRows, ({ shape, rows: given }) => {
      const coder = codec.coder(shape, 'tests');
      const to = new ByteWriter(1);
      for (const row of given) coder.write(row, to);
      const from = new ByteReader(to.since(0));
      for (const row of given) expectEqualRows(coder.read(from), row);
      expect(from.done).toBe(true);
    }),
    { numRuns: runs(300) },
  );
}

/** Equal rows have equal bytes, whatever the order of their properties. */
export async function checkCanonicalBytes(codec: ByteCodec): Promise<void> {
  await fc.assert(
    fc.property(shapedRows, ({ shape, rows: given }) => {
      for (const row of given) expect(encodeRow(codec, shape, reversed(row))).toEqual(encodeRow(codec, shape, row));
    }),
    { numRuns: runs(150) },
  );
}

/** A row has the same bytes if it is written together with its canonical encoding. */
export async function checkBothEncodings(codec: ByteCodec): Promise<void> {
  await fc.assert(
    fc.property(shapedRows, ({ shape, rows: given }) => {
      const { write, writeWithCanonical } = codec.coder(shape, 'tests');
      if (shape.kind === 'record') expect(writeWithCanonical).toBeDefined();
      for (const row of writeWithCanonical === undefined ? [] : given) {
        const [to, canonical, both, bothCanonical] = Array.from({ length: 4 }, () => new ByteWriter(1));
        write(row, to!);
        writeCanonical(row, canonical!);
        writeWithCanonical!(row, both!, bothCanonical!);
        expect(both!.since(0)).toEqual(to!.since(0));
        expect(bothCanonical!.since(0)).toEqual(canonical!.since(0));
      }
    }),
    { numRuns: runs(200) },
  );
}

const Texts = t.intersection([
  t.strict({ text: t.string, n: t.number, list: t.array(t.string), other: t.union([t.string, t.number]) }),
  t.partial({ more: t.string, flag: t.boolean, m: t.number }),
]);

/** The same for strings of all lengths at which their encoding changes, in buffers that must grow. */
export function checkBothEncodingsOfTexts(codec: ByteCodec): void {
  const { write, writeWithCanonical } = codec.coder(shapeOf(Texts), 'tests');
  for (const text of ['a', 'ü', '"'].flatMap((unit) =>
    [0, 62, 63, 64, 1021, 1022, 1024, 9000].map((n) => unit.repeat(n)),
  ))
    for (const row of [
      { text, n: 1.5, list: [text, 'b'], other: text },
      { text, n: Number.NaN, list: [], other: 1, more: text, flag: true, m: text.length },
    ]) {
      const [to, canonical, both, bothCanonical] = Array.from({ length: 4 }, () => new ByteWriter(1));
      for (let i = 0; i < 2; i++) {
        write(row, to!);
        writeCanonical(row, canonical!);
        writeWithCanonical!(row, both!, bothCanonical!);
      }
      expect(both!.since(0).toHex()).toBe(to!.since(0).toHex());
      expect(bothCanonical!.since(0).toHex()).toBe(canonical!.since(0).toHex());
    }
}

/** Truncated or changed bytes decode to a row or fail with `Damaged`, and no byte after their end is read. */
export async function checkDamagedBytes(codec: ByteCodec): Promise<void> {
  const change = fc.tuple(fc.nat(), fc.oneof(fc.nat(255), fc.constantFrom(0xff, 0x80, 0, 1)));
  await fc.assert(
    fc.property(shapedRows, fc.array(change, { maxLength: 12 }), fc.nat(), ({ shape, rows: given }, changes, cut) => {
      const { read } = codec.coder(shape, 'tests');
      for (const row of given) {
        const bytes = encodeRow(codec, shape, row);
        for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
        const end = bytes.length - (cut % (bytes.length + 1));
        const from = new ByteReader(bytes, 0, end);
        try {
          expect(objectsOfClasses(read(from))).toEqual([]);
          expect(from.at).toBeLessThanOrEqual(end);
        } catch (error) {
          if (!(error instanceof ValueError)) throw error;
          expect(error.code).toBe('Damaged');
        }
      }
    }),
    { numRuns: runs(300) },
  );
}
