import { Buffer } from 'node:buffer';

import type avsc from 'avsc';

import type { ByteCodec, RowReader } from '../schema/byte-codec.js';
import type { ByteReader } from '../bytes/byte-reader.js';
import type { ByteWriter } from '../bytes/byte-writer.js';
import { ValueError } from '../bytes/value-error.js';
import { convertingReader } from '../evolution/shape-converter.js';
import { recordPrefetcher, type PrefetchRecords } from '../shapes/record-prefetcher.js';
import type { Shape } from '../shapes/shape.js';
import { writeCanonical } from '../values/canonical-bytes.js';
import { avscTypeOf } from './avsc-type.js';
import { canonicalRowWriter, type WriteWithCanonical } from './canonical-row-writer.js';
import { rowReader } from './row-reader.js';
import { rowWriter, type Write } from './row-writer.js';

/**
 * Encodes rows as Avro, which other Avro tools can read by the schema in the file's header. It takes half the size of
 * JSON and is faster to read and write. It generates code at run time, so use `json` where a Content Security Policy
 * forbids that. Integers have at most 64 bits: a store on a log refuses larger ones with `RowInvalid`, and a store in
 * memory that has one cannot encode its snapshot.
 */
export const avro: ByteCodec = {
  name: 'avro',
  coder(shape, namespace) {
    const { type, schema } = avscTypeOf(shape, namespace);
    const writeByAvsc: Write = (row, to) => write(type, row, to);
    const coder = { schema, read: readerOf(shape, type) };
    if (shape.kind !== 'record') return { ...coder, write: writeByAvsc };
    // Compiled when they are first needed: most coders encode either batches or snapshots, or only read.
    let writeRow: Write | undefined;
    let writeBoth: WriteWithCanonical | undefined;
    let prefetch: PrefetchRecords | undefined;
    return {
      ...coder,
      write(row, to) {
        writeRow ??= rowWriter(shape, fieldWriters(type)) ?? writeByAvsc;
        const { at } = to;
        try {
          writeRow(row, to);
        } catch (error) {
          to.at = at;
          throw error;
        }
      },
      prefetch(rows) {
        prefetch ??= recordPrefetcher(shape);
        return prefetch(rows);
      },
      writeWithCanonical(row, to, canonical) {
        writeBoth ??= canonicalRowWriter(shape, fieldWriters(type)) ?? writeSeparately(writeByAvsc);
        const { at } = to;
        try {
          writeBoth(row, to, canonical);
        } catch (error) {
          to.at = at;
          throw error;
        }
      },
    };
  },
  resolver: (writer, reader, namespace) =>
    convertingReader(readerOf(writer, avscTypeOf(writer, namespace).type), writer, reader),
};

function writeSeparately(writeRow: Write): WriteWithCanonical {
  return (row, to, canonical) => {
    writeRow(row, to);
    writeCanonical(row, canonical);
  };
}

/** Functions that write the fields of a record by avsc. */
function fieldWriters(type: avsc.Type): readonly Write[] {
  const { fields } = type as avsc.types.RecordType;
  return fields.map((field) => (value, to) => write(field.type, value, to));
}

/** Encodes into the writer's buffer, and again after enlarging it if the row did not fit. */
function write(type: avsc.Type, row: unknown, to: ByteWriter): void {
  // The writer's bytes begin at offset 0 of their buffer.
  let end = type.encode(row, bufferOf(to.bytes), to.at);
  if (end < 0) {
    to.reserve(to.bytes.length - to.at - end);
    end = type.encode(row, bufferOf(to.bytes), to.at);
  }
  to.at = end;
}

function readerOf(shape: Shape, type: avsc.Type): RowReader {
  const readByAvsc = avscReader(type);
  if (shape.kind !== 'record') return readByAvsc;
  // Compiled at the first row: most coders only write.
  let readRow: RowReader | undefined;
  return (from) => {
    readRow ??= rowReader(shape, fieldReaders(type)) ?? readByAvsc;
    const { at } = from;
    try {
      return readRow(from);
    } catch {
      from.at = at;
      return readByAvsc(from);
    }
  };
}

/** Functions that read the fields of a record by avsc. */
function fieldReaders(type: avsc.Type): readonly RowReader[] {
  return (type as avsc.types.RecordType).fields.map((field) => avscReader(field.type));
}

/** Decodes by an avsc type, and reports malformed bytes as `Damaged`. */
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

function bufferOf({ buffer: whole }: Uint8Array): Buffer {
  let buffer = buffers.get(whole);
  if (buffer === undefined) {
    buffer = Buffer.from(whole);
    buffers.set(whole, buffer);
  }
  return buffer;
}
