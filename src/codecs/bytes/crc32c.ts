import { fromNode } from '../../platform/runtime/heap-limits.js';
import { int32At } from './byte-reader.js';

/** The polynomial of CRC-32C (Castagnoli), reflected, as in RFC 3720. */
const POLYNOMIAL = 0x82f63b78;

/**
 * Sixteen tables of 256 entries, to process sixteen bytes per step ("slicing", Kounavis and Berry, 2005). Measured:
 * twice as fast as eight bytes per step, if the bytes are read as words.
 */
const TABLES = tables();

/** For fewer bytes, creating a `DataView` takes longer than it saves. */
const VIEW_BYTES_MIN = 512;

type NativeCrc = (bytes: Uint8Array, seed: number) => number;

/** Node has this function from 26.15 on. Browsers, Bun and Deno lack it, and use the tables. */
const nativeCrc = /* @__PURE__ */ fromNode(
  (node) => (node.getBuiltinModule('node:zlib') as { readonly crc32c?: NativeCrc }).crc32c,
);

/** For fewer bytes, the call of native code takes longer than it saves. */
const NATIVE_BYTES_MIN = 192;

function tables(): Int32Array {
  const table = new Int32Array(16 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1;
    table[byte] = crc;
  }
  for (let i = 256; i < table.length; i++) table[i] = (table[i - 256]! >>> 8) ^ table[table[i - 256]! & 0xff]!;
  return table;
}

/**
 * The checksum of a range of bytes, from 0 to 2^32 − 1. To continue a checksum, pass that of the preceding bytes as
 * `seed`.
 */
export function crc32c(bytes: Uint8Array, from = 0, to = bytes.length, seed = 0): number {
  if (nativeCrc !== undefined && to - from >= NATIVE_BYTES_MIN) return nativeCrc(bytes.subarray(from, to), seed >>> 0);
  const whole = from + ((to - from) & ~15);
  let crc =
    whole - from < VIEW_BYTES_MIN
      ? shortSteps(bytes, from, whole, ~seed)
      : steps(new DataView(bytes.buffer, bytes.byteOffset), from, whole, ~seed);
  for (let i = whole; i < to; i++) crc = (crc >>> 8) ^ TABLES[(crc ^ bytes[i]!) & 0xff]!;
  return ~crc >>> 0;
}

/** Like `crc32c`, but faster for many short ranges of one buffer. */
export function crc32cInView(view: DataView, from: number, to: number): number {
  if (nativeCrc !== undefined && to - from >= NATIVE_BYTES_MIN)
    return nativeCrc(new Uint8Array(view.buffer, view.byteOffset + from, to - from), 0);
  let at = from + ((to - from) & ~15);
  let crc = steps(view, from, at, ~0);
  for (; at + 4 <= to; at += 4) crc = ofWord(crc ^ view.getInt32(at, true), 0x300);
  for (; at < to; at++) crc = (crc >>> 8) ^ TABLES[(crc ^ view.getUint8(at)) & 0xff]!;
  return ~crc >>> 0;
}

/** Processes a multiple of sixteen bytes. */
function steps(view: DataView, from: number, to: number, seed: number): number {
  let crc = seed;
  for (let i = from; i < to; i += 16)
    crc =
      ofWord(crc ^ view.getInt32(i, true), 0xf00) ^
      ofWord(view.getInt32(i + 4, true), 0xb00) ^
      ofWord(view.getInt32(i + 8, true), 0x700) ^
      ofWord(view.getInt32(i + 12, true), 0x300);
  return crc;
}

/** Like `steps`, but without a `DataView`, and eight bytes at a time. */
function shortSteps(bytes: Uint8Array, from: number, to: number, seed: number): number {
  let crc = seed;
  for (let i = from; i < to; i += 8)
    crc = ofWord(crc ^ int32At(bytes, i), 0x700) ^ ofWord(int32At(bytes, i + 4), 0x300);
  return crc;
}

/** The contribution of four bytes; `first` is where the table of the first byte begins, and the others precede it. */
function ofWord(word: number, first: number): number {
  return (
    TABLES[first | (word & 0xff)]! ^
    TABLES[(first - 0x100) | ((word >>> 8) & 0xff)]! ^
    TABLES[(first - 0x200) | ((word >>> 16) & 0xff)]! ^
    TABLES[(first - 0x300) | (word >>> 24)]!
  );
}
