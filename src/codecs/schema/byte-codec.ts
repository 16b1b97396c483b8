import type { ByteReader } from '../bytes/byte-reader.js';
import type { ByteWriter } from '../bytes/byte-writer.js';
import type { Shape } from '../shapes/shape.js';

/**
 * Encodes rows as bytes: `json` in the core, or `avro` from `memoir/avro`. The format of batches and snapshots around
 * the rows is the same for every codec.
 */
export interface ByteCodec {
  /** Written to the headers of files, to tell which codec reads them. */
  readonly name: string;
  /**
   * Compiles the encoder and decoder of rows.
   *
   * @param namespace the Avro namespace of the table, to which the names in `shape` are relative
   */
  coder(shape: Shape, namespace: string): RowCoder;
  /**
   * Compiles a decoder that converts rows from the writer's shape to the reader's, by Avro's schema resolution rules.
   * A row that does not fit is rejected. A store does not call it: it converts the rows of `coder` along its history.
   */
  resolver(writer: Shape, reader: Shape, namespace: string): RowReader;
}

/**
 * Reads a row. It throws a `ValueError` `Damaged` for malformed bytes, and does not read past their end. That of a
 * `resolver` throws a `ValueError` `SchemaIncompatible` for a row that does not fit the current shape.
 */
export type RowReader = (from: ByteReader) => unknown;

/**
 * Encodes and decodes the rows of one shape. Equal rows have the same bytes on every platform, and a decoded row
 * deep-equals the original, with plain prototypes. Rows must be in normal form.
 */
export interface RowCoder {
  /** The Avro schema with which an Avro tool can read the rows, as plain data. */
  readonly schema: unknown;
  /** Throws a `ValueError` `RowInvalid` for a row that the codec cannot encode, and then writes nothing. */
  readonly write: (row: unknown, to: ByteWriter) => void;
  /**
   * Writes a row as `write` does, and its canonical encoding, from which state hashes are computed, to another writer.
   * Left out by codecs that cannot do so faster than in two steps.
   */
  readonly writeWithCanonical?: (row: unknown, to: ByteWriter, canonical: ByteWriter) => void;
  /** Reads the memory of rows that will be written next, all at once. Returns a number without a meaning. */
  readonly prefetch?: (rows: readonly unknown[]) => number;
  readonly read: RowReader;
}
