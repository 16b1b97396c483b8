import { ByteReader } from '../bytes/byte-reader.js';
import { ByteWriter } from '../bytes/byte-writer.js';
import type { Row } from '../definitions/index-definition.js';
import { json } from '../json/json-codec.js';
import type { RowReader } from '../schema/byte-codec.js';
import { eventNamespace, schemaText, type RowSchema } from '../schema/store-schema.js';
import { findSuccessor, type CurrentRowSchema } from './current-schema.js';

/** The table with the events of streams that are state. A row has their `type`, its `version`, and their `data`. */
export const EVENTS_TABLE = 'memoir.events';

/** Reads data that were written as JSON under a stored schema, and converts them to the current one. */
type ReaderOf = (written: RowSchema, now: CurrentRowSchema) => RowReader;

type Convert = (row: Row) => Row;

/**
 * Converts the events in the rows of `EVENTS_TABLE` exactly as those of batches are converted. So a state has the same
 * rows whether an older program wrote them or this one. Rows of types that are not defined stay as they are.
 *
 * @param written the event types of the file that has the rows
 */
export function eventRowReader(
  read: RowReader,
  written: readonly RowSchema[],
  today: readonly CurrentRowSchema[],
  readerOf: ReaderOf,
): RowReader {
  if (textOf(written) === textOf(today)) return read;
  const converterOf = (name: string, version: number): Convert => {
    const known = written.find((one) => one.name === name && one.version === version);
    // The program that wrote the file did not define the type, and has kept the row.
    const stored: RowSchema = known ?? { name, version, row: { kind: 'plain' } };
    const now = findSuccessor(stored, today, written);
    if (now === undefined || now.version < version) return (row) => row;
    const isResolved = known !== undefined || version < now.version;
    const convert = isResolved ? dataConverter(stored, readerOf(stored, now)) : (data: unknown): unknown => data;
    return (row) => ({ ...row, type: now.name, version: now.version, data: convert(row['data']) });
  };
  const converters = new Map<string, Convert>();
  return (from) => {
    const row = read(from) as Row & { readonly type: string; readonly version: number };
    const key = `${row.version} ${row.type}`;
    if (!converters.has(key)) converters.set(key, converterOf(row.type, row.version));
    return converters.get(key)!(row);
  };
}

function dataConverter({ name, row }: RowSchema, read: RowReader): (data: unknown) => unknown {
  const { write } = json.coder(row, eventNamespace(name));
  const to = new ByteWriter();
  return (data) => {
    to.at = 0;
    write(data, to);
    return read(new ByteReader(to.since(0)));
  };
}

function textOf(events: readonly RowSchema[]): string {
  return schemaText({ tables: [], events });
}
