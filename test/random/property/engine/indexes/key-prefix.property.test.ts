/**
 * Encodes the prefixes of random keys of all types, many of which are close to the length limit of a prefix.
 */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { encodeKey } from '../../../../../src/codecs/keys/key-encoding.js';
import { compareKeys, type Key, type KeyPart } from '../../../../../src/codecs/keys/key.js';
import { PREFIX_BYTES, SKIP_MAX, encodePrefix } from '../../../../../src/engine/indexes/tree/key-prefix.js';
import { codePoint } from '../../../../support/random/code-points.js';
import { runs } from '../../../../support/setup/runs.js';

const text = fc.oneof(
  fc.string({ unit: fc.constantFrom('a', 'b', '\0', '\x7f', '\x80', 'é', '\u07ff', '\u0800', '\uffff', '😀') }),
  fc.string({ unit: codePoint }),
);
/** The numbers around those at which the length or the kind of the encoding changes. */
const boundaries = [0, 2 ** 7, 2 ** 15, 2 ** 23, 2 ** 31, 2 ** 39, 2 ** 47].flatMap((n) =>
  [-1.5, -1, -0.5, -0.25, 0, 0.25, 0.5, 1, 1.5].map((distance) => n + distance),
);
const number = fc.oneof(
  fc.constantFrom(...boundaries),
  fc.double({ noNaN: true }),
  fc.integer(),
  fc.constantFrom(0, -0, Infinity, -Infinity, 5e-324, -5e-324, 2 ** 53, Number.MAX_VALUE),
);
const bigint = fc.oneof(fc.bigInt(), fc.constantFrom(0n, 2n ** 50n, -(2n ** 50n), 2n ** 2100n, -(2n ** 2100n)));
const date = fc.oneof(
  fc.date({ noInvalidDate: true }),
  fc.constantFrom(8.64e15, -8.64e15, 0, -1).map((time) => new Date(time)),
);
const otherPart: fc.Arbitrary<KeyPart> = fc.oneof(text, bigint, date, fc.boolean(), fc.constant(null));
const keyWithoutNumbers = fc.array(otherPart, { maxLength: 4 });
const key = fc.array(fc.oneof(number, otherPart), { maxLength: 4 });

/** The bytes of a prefix, which is stored as three numbers of six bytes each. */
function bytesOf(parts: Key, isPartial = false, padding: 0x00 | 0xff = 0x00): Uint8Array {
  const prefix = new Float64Array(3);
  encodePrefix(parts, isPartial, padding, prefix);
  const hex = Array.from(prefix, (word) => word.toString(16).padStart(12, '0')).join('');
  return Uint8Array.from({ length: PREFIX_BYTES }, (_, i) => Number.parseInt(hex.slice(2 * i, 2 * i + 2), 16));
}

function padded(bytes: Uint8Array, padding: number): Uint8Array {
  return Uint8Array.from({ length: PREFIX_BYTES }, (_, i) => bytes[i] ?? padding);
}

/** All the prefixes that sorting can use, from the first bytes to those after `SKIP_MAX`. */
function wordsOf(parts: Key, padding: 0x00 | 0xff = 0x00): number[] {
  const prefix = new Float64Array(3);
  const words: number[] = [];
  for (let skip = 0; skip <= SKIP_MAX; skip += PREFIX_BYTES) {
    encodePrefix(parts, false, padding, prefix, skip);
    words.push(...prefix);
  }
  return words;
}

it('the prefix of a key without numbers consists of the first bytes of the encoded key', async () => {
  await fc.assert(
    fc.property(keyWithoutNumbers, fc.constantFrom(0x00, 0xff), (parts, padding) => {
      expect(bytesOf(parts, false, padding)).toEqual(padded(encodeKey(parts), padding));
    }),
    { numRuns: runs(3_000) },
  );
});

it('the prefix of a partial string has no terminator', async () => {
  await fc.assert(
    fc.property(keyWithoutNumbers, text, fc.constantFrom(0x00, 0xff), (parts, start, padding) => {
      const terminated = encodeKey([...parts, start]);
      const partial = terminated.subarray(0, terminated.length - 2);
      expect(bytesOf([...parts, start], true, padding)).toEqual(padded(partial, padding));
    }),
    { numRuns: runs(1_000) },
  );
});

it('prefixes never contradict the order of keys', async () => {
  await fc.assert(
    fc.property(key, key, key, (common, restOfA, restOfB) => {
      const a = [...common, ...restOfA];
      const b = [...common, ...restOfB];
      expect([0, compareKeys(a, b)]).toContain(compareKeys(wordsOf(a), wordsOf(b)));
    }),
    { numRuns: runs(1_000) },
  );
});

it('the two paddings of a key enclose the keys that begin with it', async () => {
  await fc.assert(
    fc.property(key, key, (start, rest) => {
      const words = wordsOf([...start, ...rest]);
      expect(compareKeys(wordsOf(start, 0x00), words)).toBeLessThanOrEqual(0);
      expect(compareKeys(wordsOf(start, 0xff), words)).toBeGreaterThanOrEqual(0);
    }),
    { numRuns: runs(500) },
  );
});

it('a prefix orders numbers exactly, whatever follows them', () => {
  const ascending = [true, -Infinity, ...boundaries, 2 ** 53, Infinity, -1n];
  for (const [i, next] of ascending.slice(1).entries())
    expect(compareKeys(wordsOf([ascending[i]!], 0xff), wordsOf([next], 0x00)), `before ${next}`).toBe(-1);
  expect(wordsOf([-0])).toEqual(wordsOf([0]));
});

it('a prefix distinguishes keys by the last of six integers below 32,768', () => {
  const start = [32_767, 32_767, 32_767, 32_767, 32_767];
  expect(bytesOf([...start, 32_766])).not.toEqual(bytesOf([...start, 32_767]));
});
