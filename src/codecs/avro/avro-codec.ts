import type avsc from 'avsc';

import type { ByteCodec, RowCoder, RowReader } from '../schema/byte-codec.js';
import { updateWriters, type WriteUpdate } from '../schema/update-writers.js';
import type { ByteWriter } from '../bytes/byte-writer.js';
import { ValueError } from '../bytes/value-error.js';
import { convertingReader } from '../evolution/shape-converter.js';
import { namedShapes } from '../shapes/named-shapes.js';
import type { RecordShape, Shape } from '../shapes/shape.js';
import { writeCanonical } from '../values/canonical-bytes.js';
import { avscReader, bufferOf } from './avsc-reader.js';
import { avscTypeOf } from './avsc-type.js';
import { canonicalRowWriter, type WriteWithCanonical } from './canonical-row-writer.js';
import { pathOfOverflow } from './overflow.js';
import { rowReader } from './row-reader.js';
import { rowWriter, type Write } from './row-writer.js';
import { updateWriter } from './update-writer.js';

/**
 * Encodes rows as Avro. Other Avro tools can parse a file by the schema in its header, but cannot get the updated rows
 * that a folder stores as edits. Avro takes half the size of JSON and is faster to read and write. The codec generates
 * code at run time, so use `json` where a Content Security Policy forbids that. Integers have at most 64 bits: a store
 * on a log refuses larger ones with `RowInvalid`, and a store in memory that has one cannot encode its snapshot.
 */
export const avro: ByteCodec = {
  name: 'avro',
  coder(shape, namespace) {
    const { type, schema } = avscTypeOf(shape, namespace);
    const writeByAvsc: Write = (row, to) => write(type, row, to);
    const coder = { schema, read: readerOf(shape, type) };
    if (shape.kind !== 'record') return { ...coder, write: wholeValueWriter(shape, type) };
    // Compiled when they are first needed: most coders encode either batches or snapshots, or only read.
    let writeRow: Write | undefined;
    let writeBoth: WriteWithCanonical | undefined;
    const recordCoder: RowCoder = {
      ...coder,
      write(row, to) {
        writeRow ??= rowWriter(shape, fieldWriters(type)) ?? writeByAvsc;
        const { at } = to;
        try {
          writeRow(row, to);
        } catch (error) {
          to.at = at;
          throw withPath(error, shape, row);
        }
      },
      writeWithCanonical(row, to, canonical) {
        writeBoth ??= canonicalRowWriter(shape, fieldWriters(type)) ?? writeSeparately(writeByAvsc);
        const { at } = to;
        try {
          writeBoth(row, to, canonical);
        } catch (error) {
          to.at = at;
          throw withPath(error, shape, row);
        }
      },
    };
    updateWriters.set(recordCoder.write, updateWriterOf(shape, type, recordCoder.write));
    return recordCoder;
  },
  resolver: (writer, reader, namespace) =>
    convertingReader(readerOf(writer, avscTypeOf(writer, namespace).type), writer, reader),
};

function updateWriterOf(shape: RecordShape, type: avsc.Type, writeRow: Write): WriteUpdate {
  const writePlainly: WriteUpdate = (before, after, to) => {
    writeRow(before, to);
    to.long(1);
    writeRow(after, to);
  };
  // Compiled at the first update.
  let writeUpdate: WriteUpdate | undefined;
  return (before, after, to) => {
    writeUpdate ??= updateWriter(shape, fieldWriters(type)) ?? writePlainly;
    const { at } = to;
    try {
      writeUpdate(before, after, to);
    } catch {
      // The writer of single rows adds the field's path to the error.
      to.at = at;
      writePlainly(before, after, to);
    }
  };
}

function wholeValueWriter(shape: Shape, type: avsc.Type): Write {
  return (value, to) => {
    try {
      write(type, value, to);
    } catch (error) {
      throw withPath(error, shape, value);
    }
  };
}

/** Adds the field's path to an encoding error. Encoding a valid value fails only for an integer beyond 64 bits. */
function withPath(error: unknown, shape: Shape, value: unknown): unknown {
  if (error instanceof ValueError) error.path.push(...(pathOfOverflow(shape, value, namedShapes(shape)) ?? []));
  return error;
}

function writeSeparately(writeRow: Write): WriteWithCanonical {
  return (row, to, canonical) => {
    writeRow(row, to);
    writeCanonical(row, canonical);
  };
}

/** Returns an avsc-based writer for each field of a record. */
function fieldWriters(type: avsc.Type): readonly Write[] {
  const { fields } = type as avsc.types.RecordType;
  return fields.map((field) => (value, to) => write(field.type, value, to));
}

/** Encodes into the writer's buffer, and again after enlarging it if the row did not fit. */
function write(type: avsc.Type, row: unknown, to: ByteWriter): void {
  // The writer's bytes begin at offset 0 of their buffer.
  let end = type.encode(row, bufferOf(to), to.at);
  if (end < 0) {
    to.reserve(to.bytes.length - to.at - end);
    end = type.encode(row, bufferOf(to), to.at);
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

/** Returns an avsc-based reader for each field of a record. */
function fieldReaders(type: avsc.Type): readonly RowReader[] {
  return (type as avsc.types.RecordType).fields.map((field) => avscReader(field.type));
}
