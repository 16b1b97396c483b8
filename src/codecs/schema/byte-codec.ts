import type { ByteReader } from '../bytes/byte-reader.js';
import type { ByteWriter } from '../bytes/byte-writer.js';
import type { Shape } from '../shapes/shape.js';

/**
 * A storage format for rows: `json` from `memoir`, or `avro` from `memoir/avro`. It affects only the rows; the
 * enclosing format of batches and snapshots is the same for every codec.
 */
export interface ByteCodec {
  /** The codec's name. File headers record it, so that a reader knows which codec it needs. */
  readonly name: string;
  /**
   * Compiles the encoder and decoder of rows. All stores with this codec and an equal shape may share the result.
   *
   * @param namespace the Avro namespace of the table, to which the names in `shape` are relative
   */
  coder(shape: Shape, namespace: string): RowCoder;
  /**
   * Compiles a decoder that converts rows from the writer's shape to the reader's, by Avro's schema resolution rules,
   * and rejects rows that cannot be converted. Stores do not call this method: they decode rows with `coder` and
   * convert them according to their own schema history.
   */
  resolver(writer: Shape, reader: Shape, namespace: string): RowReader;
}

/**
 * A function that decodes one row, and never reads past the end of its input. It throws a `ValueError` with the code
 * `Damaged` for malformed bytes. A reader returned by `ByteCodec.resolver` also throws one with the code
 * `SchemaIncompatible` for a row that does not fit the current shape.
 */
export type RowReader = (from: ByteReader) => unknown;

/**
 * Encodes and decodes the rows of one shape. Equal rows have the same bytes on every platform, and a decoded row
 * deep-equals the original, with plain prototypes. Rows must be in normal form.
 */
export interface RowCoder {
  /** The Avro schema with which an Avro tool can read the rows, as plain data. */
  readonly schema: unknown;
  /** Encodes a row. If the codec cannot encode it, writes nothing and throws a `ValueError` with code `RowInvalid`. */
  readonly write: (row: unknown, to: ByteWriter) => void;
  /**
   * Encodes a row to `to` as `write` does, and also writes its canonical encoding, the input of state hashes, to
   * `canonical`. An optional optimisation for codecs that can do both faster in one pass.
   */
  readonly writeWithCanonical?: (row: unknown, to: ByteWriter, canonical: ByteWriter) => void;
  readonly read: RowReader;
}
