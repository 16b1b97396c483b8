import type { Key, KeyPart } from '../../../codecs/keys/key.js';
import { encodePart, TAG } from '../../../codecs/keys/key-encoding.js';

/** Numbers per prefix. */
export const PREFIX_WORDS = 3;

/** Bytes of the key in a prefix. */
export const PREFIX_BYTES = 18;

/** The maximum byte offset of a prefix in a key. Keys that are still tied there are compared in full. */
export const SKIP_MAX = 3 * PREFIX_BYTES;

/** Fills a prefix after the bytes of a short key: zeros, or ones for the bound after all keys that begin with it. */
export type Padding = 0x00 | 0xff;

/** Numbers from 0 up to this have a short form, of at most six bytes. */
const SHORT_LIMIT = 0x8000_0000_0000;

/** The tag of numbers from `SHORT_LIMIT` up. It follows those of the short forms, and precedes those of bigints. */
const LARGE_NUMBER = TAG.number + 7;

// A scratch buffer, with slack because encoding may overrun the prefix: a number takes up to 15 bytes.
const bytes = new Uint8Array(SKIP_MAX + PREFIX_BYTES + 16);
const view = new DataView(bytes.buffer);

/**
 * Computes a key's *prefix*: the first bytes of its encoding, as three integers of six bytes each, so that most
 * comparisons in a tree are of numbers (Graefe, 'Modern B-tree techniques', 2011: poor man's normalized keys). If a <
 * b, the prefix of a is not greater than that of b; if prefixes are equal, the keys must be compared.
 *
 * The encoding is that of `encodeKey`, except for numbers. Prefixes exist only in memory, so it can change.
 *
 * @param parts the key, or the beginning of one
 * @param cut true if the last part is the beginning of a string
 * @param into three elements, overwritten
 * @param skip bytes of the key to skip, at most `SKIP_MAX`, for keys with equal beginnings
 */
export function encodePrefix(parts: Key, cut: boolean, padding: Padding, into: Float64Array, skip = 0): void {
  encodeBytes(parts, cut, padding, skip + PREFIX_BYTES);
  for (let i = 0; i < 3; i++) readSixBytes(skip + 6 * i, into, i);
}

/** Encodes a key up to byte `end`, at most `SKIP_MAX + PREFIX_BYTES`. The next call overwrites the result. */
export function encodeBytes(parts: Key, cut: boolean, padding: Padding, end: number): Uint8Array {
  let at = 0;
  for (let i = 0; i < parts.length && at < end; i++) at = writePart(parts[i]!, at, end, cut && i === parts.length - 1);
  for (; at < end; at++) bytes[at] = padding;
  return bytes;
}

/** Writes six bytes as a number to an array, since returning it would allocate. */
function readSixBytes(at: number, into: Float64Array, to: number): void {
  const high = (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;
  const low = (bytes[at + 3]! << 16) | (bytes[at + 4]! << 8) | bytes[at + 5]!;
  into[to] = high * 0x1000000 + low;
}

function writePart(part: KeyPart, at: number, end: number, cut: boolean): number {
  if (typeof part === 'string') return writeString(part, at, end, cut);
  return typeof part === 'number' ? writeNumber(part, at) : writeOther(part, at, end);
}

function writeString(text: string, from: number, end: number, cut: boolean): number {
  let at = from;
  bytes[at++] = TAG.string;
  for (let i = 0; i < text.length && at < end; i++) {
    const unit = text.charCodeAt(i);
    if (unit > 0 && unit < 0x80) bytes[at++] = unit;
    else {
      const point = text.codePointAt(i)!;
      if (point > 0xffff) i++;
      at = writeCodePoint(point, at);
    }
  }
  if (cut || at >= end) return at;
  bytes[at++] = 0x00;
  bytes[at++] = 0x01;
  return at;
}

/** Writes a code point in UTF-8; zero is escaped as two bytes. */
function writeCodePoint(point: number, from: number): number {
  let at = from;
  if (point === 0) {
    bytes[at++] = 0x00;
    bytes[at++] = 0xff;
    return at;
  }
  if (point < 0x800) bytes[at++] = 0xc0 | (point >> 6);
  else {
    if (point <= 0xffff) bytes[at++] = 0xe0 | (point >> 12);
    else {
      bytes[at++] = 0xf0 | (point >> 18);
      bytes[at++] = 0x80 | ((point >> 12) & 0x3f);
    }
    bytes[at++] = 0x80 | ((point >> 6) & 0x3f);
  }
  bytes[at++] = 0x80 | (point & 0x3f);
  return at;
}

/**
 * Writes an integer from 0 to 127 in two bytes, and one up to 32,767 in three, so that a prefix holds several. The tag
 * of a short form gives its length. Its value is twice the integer part, plus one if the number has a fraction, in
 * which case the double follows. Negative and very large numbers have only a tag and the double.
 */
function writeNumber(value: number, at: number): number {
  if (value < 0 || value >= SHORT_LIMIT) {
    bytes[at] = value < 0 ? TAG.number : LARGE_NUMBER;
    return writeDouble(value, at + 1);
  }
  const integer = Math.floor(value);
  const hasFraction = integer !== value;
  let rest = 2 * integer + (hasFraction ? 1 : 0);
  let length = 1;
  for (let limit = 0x100; rest >= limit; limit *= 0x100) length++;
  bytes[at] = TAG.number + length;
  // A `Uint8Array` stores the lowest byte of the integer part.
  for (let i = length; i > 0; i--, rest /= 0x100) bytes[at + i] = rest;
  const end = at + 1 + length;
  return hasFraction ? writeDouble(value, end) : end;
}

/** Writes a number other than zero as `encodeKey` does, without the tag. */
function writeDouble(value: number, at: number): number {
  view.setFloat64(at, value);
  if (value > 0) bytes[at]! ^= 0x80;
  else for (let i = 0; i < 8; i++) bytes[at + i]! ^= 0xff;
  return at + 8;
}

function writeOther(part: Exclude<KeyPart, string | number>, at: number, end: number): number {
  const encoded = encodePart(part);
  const length = Math.min(encoded.length, end - at);
  for (let i = 0; i < length; i++) bytes[at + i] = encoded[i]!;
  return at + length;
}

/** Compares the prefix at index `first` with the numbers x, y and z. */
export function comparePrefix(prefixes: Float64Array, first: number, x: number, y: number, z: number): -1 | 0 | 1 {
  if (prefixes[first] !== x) return prefixes[first]! < x ? -1 : 1;
  if (prefixes[first + 1] !== y) return prefixes[first + 1]! < y ? -1 : 1;
  if (prefixes[first + 2] !== z) return prefixes[first + 2]! < z ? -1 : 1;
  return 0;
}
