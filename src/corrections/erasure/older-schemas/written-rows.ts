import type { Row } from '../../../codecs/definitions/index-definition.js';
import type { CurrentSchema } from '../../../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../../codecs/evolution/schema-mapping.js';
import { isCurrentSchema, tableConverter, unconvertedReaders } from '../../../codecs/evolution/schema-readers.js';
import type { ByteCodec } from '../../../codecs/schema/byte-codec.js';
import { getOwn } from '../../../codecs/values/plain-data.js';
import type { LogEntry, WrittenSchema } from '../../../log/byte-log.js';
import { BatchDecoder } from '../../../log/format/batch-coder.js';
import { codecOf, schemaInNotes } from '../../../log/format/schema-notes.js';
import { fixedTextsOf } from '../texts/fixed-texts.js';
import { withInline } from './inline-values.js';
import { isDroppedAs, storedFields } from './stored-names.js';

/** A version of a row as it was written, with the fields that were removed, dropped or migrated since. */
export interface WrittenRow {
  /** The row's current primary key; in a dropped table, the one that it had. */
  readonly key: readonly unknown[];
  readonly row: Row;
  /** The row's values for a defined field: under any of its names, also in dropped fields. */
  readonly valuesOf: (field: string) => readonly unknown[];
  /** The literals of its stored type. */
  readonly literals: ReadonlySet<string>;
}

type ReadRows = (body: Uint8Array) => readonly WrittenRow[];

/**
 * Returns a function that extracts a table's rows from a log entry as they were written, including rows of dropped
 * tables with the same name. It skips entries that have the current schema.
 */
export function writtenRowFinder(table: string, codec: ByteCodec, current: CurrentSchema) {
  const readers = new Map<string, ReadRows>();
  return ({ body, schema }: LogEntry): readonly WrittenRow[] => {
    return readers.getOrInsertComputed(schema.fingerprint, () => readerOf(schema, table, codec, current))(body);
  };
}

function readerOf({ notes }: WrittenSchema, table: string, codec: ByteCodec, current: CurrentSchema): ReadRows {
  const written = schemaInNotes(notes);
  if (isCurrentSchema(written, current)) return () => [];
  const mapping = SchemaMapping.of(written, current);
  const decoder = new BatchDecoder(unconvertedReaders(codecOf(notes, codec), written));
  const now = current.tables.find(({ name }) => name === table)!;
  const sources = written.tables.flatMap((stored) => {
    const isDropped = isDroppedAs(mapping, stored.name, table);
    if (!isDropped && mapping.tableOf(stored.name)?.name !== table) return [];
    const convert = isDropped ? undefined : tableConverter(mapping, stored, now);
    const { primaryKey } = isDropped ? stored : now;
    const { namesOf, droppedAs } = storedFields(mapping.asWritten(stored), mapping.asDefined(now), stored.primaryKey);
    const { literals } = fixedTextsOf(stored.row);
    const describe = (row: Row): WrittenRow => {
      const converted = convert?.(row) ?? row;
      const valuesOf = (field: string): readonly unknown[] => {
        const inlined = withInline(row);
        return [...namesOf(field), ...droppedAs(field)].map((name) => getOwn(inlined, name));
      };
      return { key: primaryKey.map((field) => converted[field]), row, valuesOf, literals };
    };
    return [[stored.name, describe] as const];
  });
  const byName = new Map(sources);
  return (body) =>
    decoder.decode(body).changes.flatMap(({ table: stored, before, after }) => {
      const describe = byName.get(stored);
      return describe === undefined ? [] : [before, after].filter((row) => row !== undefined).map(describe);
    });
}
