import { LONG_BYTES_MAX } from '../bytes/byte-writer.js';
import { ValueError } from '../bytes/value-error.js';
import { toSmallInteger } from '../values/plain-data.js';
import { plainToJson, parsePlain } from '../values/plain-json.js';
import { truncated, types, type Tap } from './avsc-internals.js';
import { readShortText } from './short-text.js';

/** avsc encodes longs correctly only up to here: beyond, negative ones get the wrong sign, and reading is inexact. */
const NATIVE_MAX = 2 ** 52;

const LONG_MAX = 2n ** 63n;

const encoder = new TextEncoder();

/** Strings. avsc's own type replaces malformed UTF-8 instead of rejecting it. */
export class TextType extends types.StringType {
  override _read(tap: Tap): unknown {
    return readText(tap);
  }
}

export function readText(tap: Tap): string {
  const from = tap.pos;
  const shared = readShortText(tap.buf, from, tap.buf.length);
  if (shared !== undefined) {
    tap.pos = from + 1 + shared.length;
    return shared;
  }
  const text = tap.readString();
  if (text === undefined) throw truncated(tap);
  // avsc reads malformed bytes as replacement characters. Encode the text again to see if they were really written.
  if (text.includes('\ufffd') && !isWritten(text, tap))
    throw new ValueError('Damaged', `has text that is not UTF-8 at byte ${from}`);
  return text;
}

/** True if the bytes just read are the UTF-8 of the text. */
function isWritten(text: string, { buf, pos }: Tap): boolean {
  const bytes = encoder.encode(text);
  return bytes.every((byte, i) => byte === buf[pos - bytes.length + i]);
}

/** Any plain data, encoded as JSON. */
export class PlainType extends types.StringType {
  override _read(tap: Tap): unknown {
    const from = tap.pos;
    const text = readText(tap);
    try {
      return parsePlain(text);
    } catch (error) {
      if (error instanceof ValueError) throw error;
      throw new ValueError('Damaged', `has data that is not JSON at byte ${from}`);
    }
  }

  override _write(tap: Tap, value: unknown): void {
    tap.writeString(plainToJson(value));
  }
}

/** The canonical NaN, little-endian, because its bit pattern differs between platforms. */
const NAN = [0, 0, 0, 0, 0, 0, 0xf8, 0x7f];

export class NumberType extends types.DoubleType {
  override _read(tap: Tap): unknown {
    return toSmallInteger(tap.readDouble());
  }

  override _write(tap: Tap, value: unknown): void {
    if (Number.isNaN(value)) for (const byte of NAN) writeByte(tap, byte);
    else tap.writeDouble(value as number);
  }
}

export class IntType extends types.LongType {
  override _read(tap: Tap): unknown {
    return readInt(tap);
  }

  override _write(tap: Tap, value: unknown): void {
    writeInt(tap, value as number);
  }
}

export class BigintType extends types.LongType {
  override _read(tap: Tap): unknown {
    return readLong(tap);
  }

  override _write(tap: Tap, value: unknown): void {
    writeLong(tap, value as bigint);
  }
}

/** Dates, as milliseconds since 1970. */
export class TimeType extends types.LongType {
  override _read(tap: Tap): unknown {
    const from = tap.pos;
    const date = new Date(readInt(tap));
    if (Number.isNaN(date.getTime())) throw new ValueError('Damaged', `has a time that no Date holds at byte ${from}`);
    return date;
  }

  override _write(tap: Tap, value: unknown): void {
    writeInt(tap, (value as Date).getTime());
  }
}

/** Bytes, copied to an array of their own. avsc's type accepts only Buffers and returns views of a shared pool. */
export class BinaryType extends types.BytesType {
  override _read(tap: Tap): unknown {
    const count = tap.readLong();
    const from = tap.pos;
    if (count < 0 || count > tap.buf.length - from) throw truncated(tap);
    tap.pos += count;
    return new Uint8Array(tap.buf.subarray(from, tap.pos));
  }

  override _write(tap: Tap, value: unknown): void {
    const bytes = value as Uint8Array;
    tap.writeLong(bytes.length);
    const from = tap.pos;
    tap.pos += bytes.length;
    if (tap.pos <= tap.buf.length) tap.buf.set(bytes, from);
  }
}

/** Past the end, only the position advances: avsc checks it afterwards and reports that the buffer was too small. */
function writeByte(tap: Tap, byte: number): void {
  if (tap.pos < tap.buf.length) tap.buf[tap.pos] = byte;
  tap.pos++;
}

function readInt(tap: Tap): number {
  const from = tap.pos;
  const value = tap.readLong();
  if (Math.abs(value) < NATIVE_MAX) return value;
  tap.pos = from;
  const exact = readLong(tap);
  if (BigInt(Number(exact)) !== exact) throw new ValueError('Damaged', `has an integer beyond 2^53 at byte ${from}`);
  return Number(exact);
}

function writeInt(tap: Tap, value: number): void {
  if (Math.abs(value) < NATIVE_MAX) tap.writeLong(value);
  else writeLong(tap, BigInt(value));
}

function writeLong(tap: Tap, value: bigint): void {
  if (value < -LONG_MAX || value >= LONG_MAX)
    throw new ValueError('RowInvalid', `is ${value}, and Avro holds 64 bits: use a string, or another codec of bytes`);
  let rest = BigInt.asUintN(64, (value << 1n) ^ (value >> 63n));
  for (; rest > 0x7fn; rest >>= 7n) writeByte(tap, Number(rest & 0x7fn) | 0x80);
  writeByte(tap, Number(rest));
}

function readLong(tap: Tap): bigint {
  const from = tap.pos;
  let value = 0n;
  for (let i = 0; i < LONG_BYTES_MAX; i++) {
    const byte = tap.buf[tap.pos++];
    if (byte === undefined) throw truncated(tap);
    value |= BigInt(byte & 0x7f) << BigInt(7 * i);
    if (byte < 0x80 && value < 2n ** 64n) return (value >> 1n) ^ -(value & 1n);
  }
  throw new ValueError('Damaged', `has an integer beyond 64 bits at byte ${from}`);
}
