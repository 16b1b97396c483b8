import { ASCII_MAX, readAscii } from './ascii.js';
import { ValueError } from './value-error.js';

/** Rejects malformed UTF-8 and keeps a byte order mark. */
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Shared by all readers, because a DataView per reader would be allocated for every batch. */
const double = new DataView(new ArrayBuffer(8));

/** The factor of the tenth byte of a varint, the last that Avro allows. */
const LONG_SCALE_MAX = 2 ** 62;

/**
 * Reads the values that `ByteWriter` wrote. For any input, it stays within the bytes, allocates no more memory than
 * they take, and throws a `ValueError` `Damaged` if they are malformed.
 */
export class ByteReader {
  readonly bytes: Uint8Array;
  /** The offset of the next value. */
  at: number;
  /** The offset at which reading must stop. */
  readonly end: number;
  /** @internal A codec's cached view of the whole buffer of `bytes`. */
  codecView: Uint8Array | undefined;

  constructor(bytes: Uint8Array, at = 0, end = bytes.length) {
    this.bytes = bytes;
    this.at = at;
    this.end = end;
  }

  get done(): boolean {
    return this.at >= this.end;
  }

  byte(): number {
    return this.bytes[this.#pass(1)]!;
  }

  /** Returns a view of the next bytes, not a copy. */
  fixed(count: number): Uint8Array {
    const from = this.#pass(count);
    return this.bytes.subarray(from, from + count);
  }

  /** Skips the next `count` bytes and returns a reader limited to them. */
  window(count: number): ByteReader {
    const from = this.#pass(count);
    return new ByteReader(this.bytes, from, from + count);
  }

  uint32(): number {
    return int32At(this.bytes, this.#pass(4)) >>> 0;
  }

  double(): number {
    const at = this.#pass(8);
    double.setInt32(0, int32At(this.bytes, at), true);
    double.setInt32(4, int32At(this.bytes, at + 4), true);
    return double.getFloat64(0, true);
  }

  long(): number {
    const byte = this.byte();
    return byte < 0x80 ? (byte >>> 1) ^ -(byte & 1) : this.#restOfLong(byte);
  }

  /** A separate method, so that V8 inlines `long`. */
  #restOfLong(first: number): number {
    const from = this.at - 1;
    let byte = first;
    const negative = (byte & 1) === 1;
    let value = (byte & 0x7f) >>> 1;
    for (let scale = 64; byte >= 0x80; scale *= 128) {
      byte = this.byte();
      value += (byte & 0x7f) * scale;
      // Avro allows at most ten bytes. Many more would make the scale infinite and the value NaN.
      if (value > Number.MAX_SAFE_INTEGER || scale > LONG_SCALE_MAX)
        throw new ValueError('Damaged', `has a number beyond 2^53 at byte ${from}`);
    }
    return negative ? -value - 1 : value;
  }

  /** Reads a length and returns a view of that many bytes, not a copy. */
  counted(): Uint8Array {
    return this.fixed(this.count());
  }

  /** Reads the number of items that follow, each of which takes at least one byte. */
  count(): number {
    const from = this.at;
    const count = this.long();
    if (count < 0 || count > this.end - this.at)
      throw new ValueError('Damaged', `says ${count} at byte ${from}, and ${this.end - this.at} bytes follow`);
    return count;
  }

  string(): string {
    const from = this.at;
    const length = this.count();
    const start = this.#pass(length);
    const ascii = length <= ASCII_MAX ? readAscii(this.bytes, start, length) : undefined;
    try {
      return ascii ?? decoder.decode(this.bytes.subarray(start, start + length));
    } catch {
      throw new ValueError('Damaged', `has text that is not UTF-8 at byte ${from}`);
    }
  }

  /** Skips `count` bytes; returns the offset at which they begin. */
  #pass(count: number): number {
    const from = this.at;
    if (count > this.end - from) throw new ValueError('Damaged', `ends within a value, at byte ${from}`);
    this.at = from + count;
    return from;
  }
}

/** Four bytes, little-endian. */
export function int32At(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
}

/** Reads the branch number of an Avro union that has `branches` branches. */
export function readBranch(from: ByteReader, branches: number): number {
  const position = from.at;
  const branch = from.long();
  if (branch < 0 || branch >= branches)
    throw new ValueError('Damaged', `has an invalid union branch ${branch}, at byte ${position}`);
  return branch;
}
