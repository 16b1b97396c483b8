const encoder = new TextEncoder();

/** Lengths below this are encoded in one byte. */
export const SHORT = 64;

/** Lengths below this are encoded in at most two bytes. */
const TWO_BYTES = 8192;

/** The most bytes that an encoded integer takes. */
export const LONG_BYTES_MAX = 10;

/** The bytes reserved for the length prefix of a string that is written in parts. Most lengths need two. */
const ROOM = 2;

/** A growing buffer of values in Avro's binary encoding. */
export class ByteWriter {
  bytes: Uint8Array;
  /** The offset of the next value. */
  at = 0;
  /** @internal A codec's cached view of the whole buffer of `bytes`. */
  codecView: Uint8Array | undefined;
  #view: DataView | undefined;

  /** @param room the first buffer, or its size */
  constructor(room: number | Uint8Array = 256) {
    this.bytes = typeof room === 'number' ? new Uint8Array(room) : room;
  }

  /** Ensures room for `count` more bytes. */
  reserve(count: number): void {
    if (this.at + count <= this.bytes.length) return;
    const larger = new Uint8Array(Math.max(this.bytes.length * 2, this.at + count));
    larger.set(this.bytes.subarray(0, this.at));
    this.bytes = larger;
    this.#view = this.codecView = undefined;
  }

  /** A view of `bytes`, until they are replaced by a larger buffer. */
  get view(): DataView {
    this.#view ??= new DataView(this.bytes.buffer, this.bytes.byteOffset);
    return this.#view;
  }

  byte(value: number): void {
    this.reserve(1);
    this.bytes[this.at++] = value;
  }

  /** Writes bytes without a length. */
  fixed(value: Uint8Array): void {
    this.reserve(value.length);
    this.bytes.set(value, this.at);
    this.at += value.length;
  }

  /** Like `fixed`, but faster for a few bytes: `set` costs as much as a loop over about 40. */
  short(value: Uint8Array): void {
    const { length } = value;
    this.reserve(length);
    const { bytes, at } = this;
    for (let i = 0; i < length; i++) bytes[at + i] = value[i]!;
    this.at = at + length;
  }

  /** Writes eight bytes, little-endian. */
  double(value: number): void {
    this.reserve(8);
    this.view.setFloat64(this.at, value, true);
    this.at += 8;
  }

  /** Writes a safe integer as a zig-zag varint. */
  long(value: number): void {
    this.reserve(LONG_BYTES_MAX);
    // Fast path: one or two bytes.
    if (value >= 0 && value < TWO_BYTES && Math.floor(value) === value) {
      if (value >= SHORT) this.bytes[this.at++] = ((2 * value) & 0x7f) | 0x80;
      this.bytes[this.at++] = value >= SHORT ? value >> 6 : 2 * value;
      return;
    }
    // Zig-zag doubles the value, which may exceed 2^53 and lose precision; so the lowest bits are split off first.
    const negative = value < 0;
    const magnitude = negative ? -(value + 1) : value;
    // `&` gives the lowest bits of any safe integer, and is faster than `%` on large ones.
    let low = (magnitude & 63) * 2 + (negative ? 1 : 0);
    let rest = Math.floor(magnitude / 64);
    while (rest > 0) {
      this.bytes[this.at++] = low | 0x80;
      low = rest & 127;
      rest = Math.floor(rest / 128);
    }
    this.bytes[this.at++] = low;
  }

  /** Writes a length and the bytes. */
  counted(value: Uint8Array): void {
    this.long(value.length);
    this.fixed(value);
  }

  /** Writes the length in bytes and the UTF-8 of a well-formed string. */
  string(value: string): void {
    this.reserve(SHORT);
    const end = writeShort(value, this.bytes, this.at);
    if (end >= 0) {
      this.at = end;
      return;
    }
    const start = this.beginString();
    this.#encode(value);
    this.endString(start);
  }

  /** Writes a length-prefixed string, copying its UTF-8 from the range [start, end) of `source`. */
  stringFrom(source: Uint8Array, start: number, end: number): void {
    this.counted(source.subarray(start, end));
  }

  /** Writes the UTF-8 of a well-formed string, without a length. */
  text(value: string): void {
    const { length } = value;
    this.reserve(length);
    if (length < SHORT && writeAscii(value, this.bytes, this.at)) this.at += length;
    else this.#encode(value);
  }

  /** Begins a string whose UTF-8 is then written in parts, and returns its offset for `endString`. */
  beginString(): number {
    const start = this.at;
    this.reserve(ROOM);
    this.at += ROOM;
    return start;
  }

  /** Fills in a string's length prefix. Moves the text if the prefix needs more or fewer bytes than were reserved. */
  endString(start: number): void {
    const end = this.at;
    const length = end - start - ROOM;
    const size = length < SHORT ? 1 : length < TWO_BYTES ? 2 : sizeOfLength(length);
    if (size !== ROOM) {
      this.reserve(LONG_BYTES_MAX);
      this.bytes.copyWithin(start + size, start + ROOM, end);
    }
    this.at = start;
    this.long(length);
    this.at = start + size + length;
  }

  #encode(value: string): void {
    // A UTF-16 unit takes at most three bytes.
    this.reserve(3 * value.length);
    this.at += encoder.encodeInto(value, this.bytes.subarray(this.at)).written;
  }

  /** Returns a copy of what was written since an offset. */
  since(start: number): Uint8Array {
    return this.bytes.slice(start, this.at);
  }
}

/** Writes four bytes, little-endian. */
export function writeUint32(to: ByteWriter, value: number): void {
  to.reserve(4);
  for (let shift = 0; shift < 32; shift += 8) to.bytes[to.at++] = (value >>> shift) & 0xff;
}

/**
 * Writes the length and the text of a short ASCII string, for which a loop is faster than `encodeInto`.
 *
 * @param bytes must have room for `SHORT` bytes
 * @returns the offset after the string; −1 if the string is too long or not ASCII
 */
export function writeShort(value: string, bytes: Uint8Array, at: number): number {
  const { length } = value;
  if (length >= SHORT || !writeAscii(value, bytes, at + 1)) return -1;
  bytes[at] = 2 * length;
  return at + 1 + length;
}

/** Returns false for text that is not ASCII; the bytes that it wrote are then meaningless. */
function writeAscii(value: string, bytes: Uint8Array, at: number): boolean {
  let all = 0;
  for (let i = 0; i < value.length; i++) {
    const unit = value.charCodeAt(i);
    all |= unit;
    bytes[at + i] = unit;
  }
  return all < 0x80;
}

/** The bytes that an encoded length takes. */
function sizeOfLength(length: number): number {
  let size = 1;
  for (let rest = length / SHORT; rest >= 1; rest /= 128) size++;
  return size;
}
