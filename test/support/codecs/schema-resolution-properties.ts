import * as fc from 'fast-check';
import * as t from 'io-ts';
import { expect } from 'vitest';

import type { ByteCodec } from '../../../src/codecs/schema/byte-codec.js';
import { ByteReader } from '../../../src/codecs/bytes/byte-reader.js';
import { shapeIncompatibilities } from '../../../src/codecs/evolution/schema-resolution.js';
import { shapeOf } from '../../../src/codecs/shapes/shape-from-codec.js';
import type { Shape } from '../../../src/codecs/shapes/shape.js';
import { MemoirError } from '../../../src/platform/errors.js';
import { evolutions } from './schema-evolutions.js';
import { expectEqualRows, normalizeRows, encodeRow } from './row-codec-properties.js';
import { runs } from '../setup/runs.js';

/** The shapes of codecs; empty if one of them has none. */
function shapesOf(...codecs: readonly t.Mixed[]): Shape[] {
  try {
    return codecs.map(shapeOf);
  } catch (error) {
    if (error instanceof MemoirError) return [];
    throw error;
  }
}

/** Rows written with one schema can be read with a compatible one, in its normal form. */
export async function checkSchemaResolution(codec: ByteCodec): Promise<void> {
  const samples = evolutions.chain((evolution) =>
    fc.record({ evolution: fc.constant(evolution), given: fc.array(evolution.values, { maxLength: 4 }) }),
  );
  await fc.assert(
    fc.property(samples, ({ evolution, given }) => {
      const [before, after] = [t.type({ f: evolution.writer }), t.type({ f: evolution.reader })];
      const [writer, reader] = shapesOf(before, after);
      if (writer === undefined || reader === undefined) return;
      expect(shapeIncompatibilities(writer, reader)).toEqual([]);
      const read = codec.resolver(writer, reader, 'tests');
      for (const row of normalizeRows(
        before,
        given.map((f) => ({ f })),
      )) {
        const { f } = row as { readonly f?: unknown };
        const expected = f === undefined ? {} : { f: evolution.convert(f) };
        const from = new ByteReader(encodeRow(codec, writer, row));
        expectEqualRows(read(from), expected);
        expect(from.done).toBe(true);
        for (const again of normalizeRows(after, [expected])) expectEqualRows(again, expected);
      }
    }),
    { numRuns: runs(300) },
  );
}
