/**
 * Compares and encodes random keys. Their parts come from small sets, so that equal parts, common prefixes and values
 * next to a limit are frequent: the limits of UTF-8 and UTF-16 ranges, of the lengths of bigints, and −0.
 */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { decodeKey, encodeKey } from '../../../../../src/codecs/keys/key-encoding.js';
import {
  compareKeys,
  compareParts,
  compareStrings,
  isKeyPart,
  type Key,
  type KeyPart,
} from '../../../../../src/codecs/keys/key.js';
import { MemoirError } from '../../../../../src/platform/errors.js';
import { codePoint } from '../../../../support/random/code-points.js';
import { runs } from '../../../../support/setup/runs.js';

/** The first and last characters of the ranges that UTF-8 and UTF-16 encode differently, by code point. */
const CHARACTERS = Array.from(
  '\0\u0001\u0002ab\x7f\x80ÿ\u07ff\u0800\ud7ff\ue000\ufeff\uffff\u{10000}\u{1f600}\u{1f601}\u{10ffff}',
);
const POSITIVE = [5e-324, 2.2250738585072014e-308, 0.1, 1, 2, 2 ** 53, Number.MAX_VALUE, Infinity];
const NUMBERS = [...POSITIVE.map((value) => -value).toReversed(), 0, ...POSITIVE];
/**
 * Powers of 256, where the length of an encoded bigint changes. From 256^254 on, the length itself takes five bytes.
 */
const MAGNITUDES = [1n, 2n, 7n, 8n, 9n, 253n, 254n, 255n, 256n].flatMap((n) => [256n ** n - 1n, 256n ** n]);
const BIGINTS = [...MAGNITUDES.map((value) => -value).toReversed(), -1n, 0n, 1n, ...MAGNITUDES];
const TIMES = [-8.64e15, -8.64e15 + 1, -1, 0, 1, 8.64e15 - 1, 8.64e15];
const DATES = TIMES.map((time) => new Date(time));
const SORTED_PARTS: readonly KeyPart[] = [null, false, true, ...NUMBERS, ...BIGINTS, ...DATES, '', ...CHARACTERS];

const character = fc.oneof(
  { weight: 2, arbitrary: fc.constantFrom(...CHARACTERS) },
  fc.integer({ min: 0xe000, max: 0xffff }).map((point) => String.fromCodePoint(point)),
  codePoint,
);
const string = fc.string({ unit: character, maxLength: 4 });
const number = fc.oneof(
  fc.constantFrom(0, -0),
  fc.constantFrom(...NUMBERS),
  fc.double({ noNaN: true }),
  fc.integer({ min: -3, max: 3 }),
);
const bigint = fc.oneof(
  fc.constantFrom(...BIGINTS),
  fc.bigInt({ min: -300n, max: 300n }),
  fc.bigInt({ min: -(2n ** 80n), max: 2n ** 80n }),
  fc.bigInt({ min: -(2n ** 2100n), max: 2n ** 2100n }),
);
const date = fc
  .oneof(fc.constantFrom(...TIMES), fc.integer({ min: -8.64e15, max: 8.64e15 }), fc.integer({ min: -300, max: 300 }))
  .map((time) => new Date(time));

const part: fc.Arbitrary<KeyPart> = fc.oneof(fc.constant(null), fc.boolean(), number, bigint, date, string);
const key: fc.Arbitrary<Key> = fc.array(part, { maxLength: 4 });

/** Two keys, often with a common prefix. */
const pair = fc.oneof(
  fc.tuple(key, key),
  fc.tuple(key, key, key).map(([start, a, b]): [Key, Key] => [
    [...start, ...a],
    [...start, ...b],
  ]),
  fc
    .oneof(fc.tuple(string, string), fc.tuple(number, number), fc.tuple(bigint, bigint), fc.tuple(date, date))
    .chain(([a, b]) =>
      fc.tuple(key, key, key).map(([start, x, y]): [Key, Key] => [
        [...start, a, ...x],
        [...start, b, ...y],
      ]),
    ),
  fc.tuple(string, string, key, key).map(([a, b, x, y]): [Key, Key] => [
    [a, ...x],
    [a + b, ...y],
  ]),
);
const triple = fc.oneof(
  fc.tuple(key, key, key),
  fc.tuple(pair, key).map(([[a, b], c]): [Key, Key, Key] => [a, b, [...a, ...c]]),
  fc.tuple(string, string, string).map(([a, b, c]): [Key, Key, Key] => [[a], [b], [c]]),
  fc.tuple(part, part, part).map(([a, b, c]): [Key, Key, Key] => [[a], [b], [c]]),
);

/** Uses Buffer.compare where it exists, so that the expected order does not depend on code of this test. */
const compareBytes: (a: Uint8Array, b: Uint8Array) => number =
  typeof Buffer === 'undefined'
    ? (a, b) => {
        const i = a.findIndex((byte, at) => byte !== b[at]);
        return Math.sign(i === -1 ? a.length - b.length : a[i]! - (b[i] ?? -1));
      }
    : (a, b) => Buffer.compare(a, b);
const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Equal for equal parts: −0 becomes 0, and a Date its time. */
const identity = (value: KeyPart): string =>
  value instanceof Date ? `date ${value.getTime()}` : `${typeof value} ${String(value)}`;
const startsWith = (bytes: Uint8Array, start: Uint8Array): boolean =>
  compareBytes(bytes.subarray(0, start.length), start) === 0;

/** Calls `check` with random values. Its result is ignored, as fast-check would treat false as a failure. */
async function forAll<T>(values: fc.Arbitrary<T>, check: (value: T) => unknown): Promise<void> {
  await fc.assert(
    fc.property(values, (value) => void check(value)),
    { numRuns: runs(1000) },
  );
}

describe('the order of keys', () => {
  it('is the same for parts and for their bytes, in all pairs of special values', () => {
    const wrongPairs = SORTED_PARTS.flatMap((a, i) =>
      SORTED_PARTS.filter((b, j) => {
        const order = Math.sign(i - j);
        return compareParts(a, b) !== order || compareBytes(encodeKey([a]), encodeKey([b])) !== order;
      }).map((b) => [a, b]),
    );
    expect(wrongPairs).toEqual([]);
  });

  it('is total: the result is -1, 0 or 1, and 0 only for equal keys', async () => {
    await forAll(pair, ([a, b]) => {
      expect([-1, 0, 1]).toContain(compareKeys(a, b));
      expect(compareKeys(a, a)).toBe(0);
      expect(compareKeys(a, b) === 0).toBe(
        a.map(identity).join('|') === b.map(identity).join('|') && a.length === b.length,
      );
    });
  });

  it('is antisymmetric', async () => {
    await forAll(pair, ([a, b]) => expect(compareKeys(a, b) + compareKeys(b, a)).toBe(0));
  });

  it('is transitive', async () => {
    await forAll(triple, (keys) => {
      for (const a of keys) {
        for (const b of keys) {
          for (const c of keys)
            if (compareKeys(a, b) <= 0 && compareKeys(b, c) <= 0) expect(compareKeys(a, c)).toBeLessThanOrEqual(0);
        }
      }
    });
  });

  it('puts a key before all keys that start with it', async () => {
    await forAll(fc.tuple(key, fc.array(part, { minLength: 1, maxLength: 3 })), ([start, rest]) => {
      expect(compareKeys(start, [...start, ...rest])).toBe(-1);
    });
  });

  it('puts null before booleans, numbers, bigints, Dates and strings, in this order', async () => {
    const rank = (value: KeyPart): number =>
      value === null ? 0 : ['boolean', 'number', 'bigint', 'object', 'string'].indexOf(typeof value) + 1;
    await forAll(fc.tuple(part, part), ([a, b]) => {
      if (rank(a) !== rank(b)) expect(compareParts(a, b)).toBe(Math.sign(rank(a) - rank(b)));
    });
  });

  it('is the order of values for booleans, numbers, bigints and Dates', async () => {
    const sameType = fc.oneof(
      fc.tuple(number, number),
      fc.tuple(bigint, bigint),
      fc.tuple(date, date),
      fc.tuple(fc.boolean(), fc.boolean()),
    );
    await forAll(sameType, ([a, b]) => expect(compareParts(a, b)).toBe(a < b ? -1 : a > b ? 1 : 0));
  });

  it('is the order of UTF-8 bytes for strings', async () => {
    const strings = fc.oneof(
      fc.tuple(string, string),
      fc.tuple(string, string, string).map(([start, a, b]): [string, string] => [start + a, start + b]),
    );
    await forAll(strings, ([a, b]) => expect(compareStrings(a, b)).toBe(compareBytes(utf8(a), utf8(b))));
  });
});

describe('encoded keys', () => {
  it('have the order of the keys', async () => {
    await forAll(pair, ([a, b]) => expect(compareBytes(encodeKey(a), encodeKey(b))).toBe(compareKeys(a, b)));
  });

  it('decode to equal keys with the same types', async () => {
    for (const value of SORTED_PARTS) expect(decodeKey(encodeKey([value]))).toEqual([value]);
    await forAll(key, (original) => {
      const decoded = decodeKey(encodeKey(original));
      expect(decoded).toEqual(original.map((value) => (value === 0 ? 0 : value)));
      expect(decoded.every(isKeyPart)).toBe(true);
    });
  });

  it('start with the bytes of another key if and only if the key starts with that key', async () => {
    await forAll(pair, ([a, b]) => {
      const isPrefix = a.length <= b.length && compareKeys(a, b.slice(0, a.length)) === 0;
      expect(startsWith(encodeKey(b), encodeKey(a))).toBe(isPrefix);
    });
  });

  it('start with the bytes of a string without terminator if and only if their string starts with it', async () => {
    const strings = fc.oneof(
      fc.tuple(string, string),
      fc.tuple(string, string).map(([a, b]): [string, string] => [a, a + b]),
    );
    await forAll(strings, ([a, b]) =>
      expect(startsWith(encodeKey([b]), encodeKey([a]).subarray(0, -2))).toBe(b.startsWith(a)),
    );
  });

  it('throw TokenInvalid if they are truncated within a part', async () => {
    await forAll(fc.tuple(key, part, fc.nat()), ([start, last, cut]) => {
      const from = encodeKey(start).length;
      const bytes = encodeKey([...start, last]);
      const size = bytes.length - from;
      fc.pre(size > 1);
      expect(errorCode(bytes.subarray(0, from + 1 + (cut % (size - 1))))).toBe('TokenInvalid');
    });
  });

  it('are unique: all other bytes throw TokenInvalid', async () => {
    const tag = fc.constantFrom(0x10, 0x20, 0x21, 0x30, 0x40, 0x41, 0x50, 0x60);
    const byte = fc.oneof(tag, fc.constantFrom(0x00, 0x01, 0x7f, 0x80, 0xc0, 0xfe, 0xff), fc.nat({ max: 255 }));
    const end = fc.constantFrom(0x00, 0x7f, 0x80, 0xff);
    const bytes = fc.oneof(
      fc.tuple(tag, fc.array(byte, { maxLength: 12 })).map(([first, rest]) => Uint8Array.from([first, ...rest])),
      // Numbers and Dates whose bytes are nearly all 0x00 or 0xff, such as −0.
      fc
        .oneof(fc.constant([0x30, 0x7f, 0xff, 0xff] as const), fc.tuple(fc.constantFrom(0x30, 0x50), end, end, end))
        .map(([first, a, b, rest]) => Uint8Array.of(first, a, b, rest, rest, rest, rest, rest, rest)),
      // Bigints with a short or long length prefix, with and without leading zeros.
      fc
        .tuple(fc.boolean(), fc.boolean(), fc.array(fc.constantFrom(0, 1), { maxLength: 3 }))
        .map(([isNegative, isLong, digits]) => {
          const rest = [...(isLong ? [0xff, 0, 0, 0] : []), digits.length, ...digits];
          return Uint8Array.from(isNegative ? [0x40, ...rest.map((one) => one ^ 0xff)] : [0x41, ...rest]);
        }),
      // Valid encodings with one changed byte.
      fc.tuple(key, fc.nat(), byte).map(([original, at, value]) => {
        const changed = encodeKey(original);
        changed[at % (changed.length || 1)] = value;
        return changed;
      }),
    );
    await forAll(bytes, (encoded) => {
      const code = errorCode(encoded);
      expect([undefined, 'TokenInvalid']).toContain(code);
      if (code === undefined) expect(encodeKey(decodeKey(encoded))).toEqual(encoded);
    });
  });
});

/** The code of the error that decoding throws; undefined if it throws none. */
function errorCode(bytes: Uint8Array): string | undefined {
  try {
    decodeKey(bytes);
    return undefined;
  } catch (error) {
    return error instanceof MemoirError ? error.code : String(error);
  }
}
