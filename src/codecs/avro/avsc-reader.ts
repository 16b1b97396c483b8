import { Buffer } from 'node:buffer';

import type avsc from 'avsc';

import type { ByteReader } from '../bytes/byte-reader.js';
import { ValueError } from '../bytes/value-error.js';
import type { RowReader } from '../schema/byte-codec.js';

/** Returns a reader that decodes with an avsc type, and reports malformed bytes as `Damaged`. */
export function avscReader(type: avsc.Type): RowReader {
  return (from) => {
    const { byteOffset } = from.bytes;
    const found = decode(type, from, byteOffset);
    const end = found.offset - byteOffset;
    // avsc returns −1 past the end of the buffer, which may extend beyond the reader's end.
    if (found.offset < 0 || end > from.end)
      throw new ValueError('Damaged', `ends within a row that begins at byte ${from.at}`);
    from.at = end;
    return found.value;
  };
}

function decode(type: avsc.Type, { bytes, at }: ByteReader, start: number): { value: unknown; offset: number } {
  try {
    return type.decode(bufferOf(bytes), start + at);
  } catch (error) {
    if (error instanceof ValueError) throw error;
    // An error of avsc, or a stack overflow from deep nesting.
    throw new ValueError('Damaged', `has a malformed row at byte ${at}: ${(error as Error).message}`);
  }
}

/** avsc accepts only Buffers. Cached, because consecutive rows are mostly in the same ArrayBuffer. */
const buffers = new WeakMap<ArrayBufferLike, Buffer>();

export function bufferOf({ buffer: whole }: Uint8Array): Buffer {
  let buffer = buffers.get(whole);
  if (buffer === undefined) {
    buffer = Buffer.from(whole);
    buffers.set(whole, buffer);
  }
  return buffer;
}
