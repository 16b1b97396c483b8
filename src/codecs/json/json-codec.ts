import type { ByteCodec, RowCoder, RowReader } from '../schema/byte-codec.js';
import type { ByteReader } from '../bytes/byte-reader.js';
import type { ByteWriter } from '../bytes/byte-writer.js';
import { ValueError } from '../bytes/value-error.js';
import { jsonReader, type FromJson } from './json-reader.js';
import { jsonAndCanonicalWriter, jsonWriter } from './json-writer.js';
import { writeCanonical } from '../values/canonical-bytes.js';
import type { Row } from '../definitions/index-definition.js';
import type { WriteWithCanonical } from './canonical-record-writer.js';
import { convertingReader } from '../evolution/shape-converter.js';

/** The default codec: each row is an Avro string that contains JSON. It needs no code generation. */
export const json: ByteCodec = {
  name: 'json',
  coder(shape) {
    const write = jsonWriter(shape);
    let writeBoth: WriteWithCanonical | undefined;
    const writeSeparately: WriteWithCanonical = (row, to, canonical) => {
      write(row, to);
      writeCanonical(row, canonical);
    };
    return {
      schema: { type: 'string', memoir: 'json' },
      write: asString(write) as RowCoder['write'],
      writeWithCanonical: asString((row, to, canonical) => {
        // Compiled when it is first needed: most coders encode batches, not snapshots.
        writeBoth ??= jsonAndCanonicalWriter(shape) ?? writeSeparately;
        writeBoth(row as Row, to, canonical);
      }),
      read: rowReader(jsonReader(shape)),
    };
  },
  resolver: (writer, reader) => convertingReader(rowReader(jsonReader(writer)), writer, reader),
};

/** Writes rows as strings. Writes nothing if `write` throws. */
function asString(write: (row: unknown, to: ByteWriter, canonical: ByteWriter) => void): typeof write {
  return (row, to, canonical) => {
    const start = to.beginString();
    try {
      write(row, to, canonical);
    } catch (error) {
      to.at = start;
      throw error;
    }
    to.endString(start);
  };
}

function rowReader(read: FromJson): RowReader {
  return (from: ByteReader) => {
    const at = from.at;
    const text = from.string();
    try {
      return read(JSON.parse(text));
    } catch (error) {
      if (error instanceof ValueError) throw error;
      // Invalid JSON, or a stack overflow from deep nesting.
      throw new ValueError('Damaged', `has a row that is not JSON at byte ${at}`);
    }
  };
}
