import { Buffer } from 'node:buffer';

import type avsc from 'avsc';

import type { ByteReader } from '../bytes/byte-reader.js';
import type { ByteWriter } from '../bytes/byte-writer.js';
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

function decode(type: avsc.Type, from: ByteReader, start: number): { value: unknown; offset: number } {
  const { at } = from;
  try {
    return type.decode(bufferOf(from), start + at);
  } catch (error) {
    if (error instanceof ValueError) throw error;
    // An error of avsc, or a stack overflow from deep nesting.
    throw new ValueError('Damaged', `has a malformed row at byte ${at}: ${(error as Error).message}`);
  }
}

/**
 * The whole buffer of a reader or writer as a Buffer, since avsc accepts nothing else. It is cached there and not in a
 * WeakMap, whose values survive minor collections: each buffer would then stay in memory until a full collection.
 */
export function bufferOf(owner: ByteReader | ByteWriter): Buffer {
  const { buffer } = owner.bytes;
  if (owner.codecView?.buffer !== buffer) owner.codecView = Buffer.from(buffer);
  return owner.codecView as Buffer;
}
