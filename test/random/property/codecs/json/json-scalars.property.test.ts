import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { ByteWriter } from '../../../../../src/codecs/bytes/byte-writer.js';
import { writeJsonNumber, writeJsonString } from '../../../../../src/codecs/json/json-scalars.js';
import { codePoint } from '../../../../support/random/code-points.js';
import { texts } from '../../../../support/codecs/random-codecs.js';
import { runs } from '../../../../support/setup/runs.js';

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** What a function writes into a buffer that has to grow. */
function written(write: (to: ByteWriter) => void): string {
  const to = new ByteWriter(1);
  write(to);
  return decoder.decode(to.since(0));
}

describe('writeJsonString', () => {
  it('writes the same text as JSON.stringify', async () => {
    const strings = fc.oneof(texts, fc.string({ unit: codePoint }), fc.string({ unit: codePoint, minLength: 100 }));
    await fc.assert(
      fc.property(strings, (text) => {
        expect(written((to) => writeJsonString(text, to))).toBe(JSON.stringify(text));
      }),
      { numRuns: runs(300) },
    );
  });
});

describe('writeJsonNumber', () => {
  it('writes finite numbers as JSON.stringify does', async () => {
    const powers = fc.integer({ min: 0, max: 21 }).chain((n) => fc.constantFrom(10 ** n - 1, 10 ** n, 10 ** n + 1));
    const numbers = fc.oneof(powers, fc.maxSafeInteger(), fc.double({ noNaN: true, noDefaultInfinity: true }));
    await fc.assert(
      fc.property(numbers, (value) => {
        fc.pre(!Object.is(value, -0));
        expect(written((to) => writeJsonNumber(value, to))).toBe(JSON.stringify(value));
      }),
      { numRuns: runs(500) },
    );
  });

  it.each([-0, Number.NaN, Infinity, -Infinity])('marks %d, which JSON lacks', (value) => {
    expect(written((to) => writeJsonNumber(value, to))).toBe(`{"$number":"${Object.is(value, -0) ? '-0' : value}"}`);
  });
});
