import type { Row } from '../../codecs/definitions/index-definition.js';
import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { isCurrentSchema, tableConverter, unconvertedReaders } from '../../codecs/evolution/schema-readers.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import type { Entry, WrittenSchema } from '../../log/byte-log.js';
import { BatchDecoder } from '../../log/format/batch-coder.js';
import { codecOf, schemaInNotes } from '../../log/format/schema-notes.js';
import { fixedTextsOf } from './fixed-texts.js';

/** A version of a row as it was written, with the fields that were removed, dropped or migrated since. */
export interface WrittenRow {
  /** Its present primary key. */
  readonly key: readonly unknown[];
  readonly row: Row;
  /** The literals of its stored type. */
  readonly literals: ReadonlySet<string>;
}

type ReadRows = (body: Uint8Array) => readonly WrittenRow[];

/** Returns a function that finds the rows of a table in an entry, unless it was written with the present schema. */
export function writtenRowFinder(table: string, codec: ByteCodec, today: CurrentSchema) {
  const readers = new Map<string, ReadRows>();
  return ({ body, schema }: Entry): readonly WrittenRow[] => {
    if (!readers.has(schema.fingerprint)) readers.set(schema.fingerprint, readerOf(schema, table, codec, today));
    return readers.get(schema.fingerprint)!(body);
  };
}

function readerOf({ notes }: WrittenSchema, table: string, codec: ByteCodec, today: CurrentSchema): ReadRows {
  const written = schemaInNotes(notes);
  if (isCurrentSchema(written, today)) return () => [];
  const mapping = SchemaMapping.of(written, today);
  const decoder = new BatchDecoder(unconvertedReaders(codecOf(notes, codec), written));
  const sources = written.tables.flatMap((stored) => {
    const now = mapping.tableOf(stored.name);
    if (now?.name !== table) return [];
    const convert = tableConverter(mapping, stored, now) ?? ((row: Row): Row => row);
    const { literals } = fixedTextsOf(stored.row);
    const describe = (row: Row): WrittenRow => {
      const converted = convert(row);
      return { key: now.primaryKey.map((field) => converted[field]), row, literals };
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
