/**
 * Encodes the prefixes of random keys of all types, many of which are close to the length limit of a prefix.
 */
import fc from 'fast-check';
import { expect, it } from 'vitest';

import { encodeKey } from '../../../../src/codecs/keys/key-encoding.js';
import type { Key, KeyPart } from '../../../../src/codecs/keys/key.js';
import { PREFIX_BYTES, encodePrefix } from '../../../../src/engine/indexes/tree/key-prefix.js';
import { codePoint } from '../../../support/random/code-points.js';
import { runs } from '../../../support/setup/runs.js';

const text = fc.oneof(
  fc.string({ unit: fc.constantFrom('a', 'b', '\0', '\x7f', '\x80', 'é', '\u07ff', '\u0800', '\uffff', '😀') }),
  fc.string({ unit: codePoint }),
);
const number = fc.oneof(
  fc.double({ noNaN: true }),
  fc.integer(),
  fc.constantFrom(0, -0, Infinity, -Infinity, 5e-324, -5e-324, 2 ** 53, Number.MAX_VALUE),
);
const bigint = fc.oneof(fc.bigInt(), fc.constantFrom(0n, 2n ** 50n, -(2n ** 50n), 2n ** 2100n, -(2n ** 2100n)));
const date = fc.oneof(
  fc.date({ noInvalidDate: true }),
  fc.constantFrom(8.64e15, -8.64e15, 0, -1).map((time) => new Date(time)),
);
const part: fc.Arbitrary<KeyPart> = fc.oneof(text, number, bigint, date, fc.boolean(), fc.constant(null));
const key = fc.array(part, { maxLength: 4 });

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

it('a prefix consists of the first bytes of the encoded key', () => {
  fc.assert(
    fc.property(key, fc.constantFrom(0x00, 0xff), (parts, padding) => {
      expect(bytesOf(parts, false, padding)).toEqual(padded(encodeKey(parts), padding));
    }),
    { numRuns: runs(3_000) },
  );
});

it('the prefix of a partial string has no terminator', () => {
  fc.assert(
    fc.property(key, text, fc.constantFrom(0x00, 0xff), (parts, start, padding) => {
      const terminated = encodeKey([...parts, start]);
      const partial = terminated.subarray(0, terminated.length - 2);
      expect(bytesOf([...parts, start], true, padding)).toEqual(padded(partial, padding));
    }),
    { numRuns: runs(1_000) },
  );
});
