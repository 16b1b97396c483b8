import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { Key } from '../../codecs/keys/key.js';
import { tupleOf, type AnyBatch } from '../../log/batch.js';

// The keys under which the indexes of a log list its batches; src/log/format/format.md describes them.

/** How many consecutive events of a stream share an index key. A part of a long stream can then be found alone. */
export const EVENTS_PER_KEY = 256;

/** The index key of batches on which a migration step has failed. Such a batch may contain any row. */
export const UNMIGRATED_KEY = 0;

/** FNV-1a, 32 bits: https://www.rfc-editor.org/rfc/rfc9923, but of UTF-16 units instead of bytes. */
const FNV_BASIS = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

/** Adds a string and a terminating zero to a running hash. */
function hashText(start: number, text: string): number {
  let hash = start;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), FNV_PRIME);
  return Math.imul(hash, FNV_PRIME) >>> 0;
}

/** The hash of a row's key. It ignores the types of the key's parts, which a schema change can widen. */
export function rowKey(table: string, key: Key): number {
  let hash = tableKey(table);
  for (const part of key) hash = hashText(hash, String(part instanceof Date ? part.getTime() : part));
  return hash;
}

/** The zero-based number of the group of `EVENTS_PER_KEY` events that contains a stream position. */
export function groupOf(position: number): number {
  return Math.floor((position - 1) / EVENTS_PER_KEY);
}

/** The hash of a group of a stream's events, computed like that of a row in a table with an empty name. */
export function streamKey(stream: string, group: number): number {
  return rowKey('', [stream, group]);
}

/** The hash of a table, which equals `rowKey` with an empty key. */
export function tableKey(table: string): number {
  return hashText(FNV_BASIS, table);
}

export function collectTableKeys({ changes }: AnyBatch, add: (key: number) => void): void {
  const tables: string[] = [];
  for (const { table } of changes) {
    if (tables.includes(table)) continue;
    tables.push(table);
    add(tableKey(table));
  }
}

/** Collects the index keys of a batch's rows and streams. */
export function collectKeys({ changes, events }: AnyBatch, add: (key: number) => void): void {
  for (const { table, key } of changes) add(rowKey(table, tupleOf(key)));
  let last: number | undefined;
  for (const { stream, position } of events) {
    const key = stream === undefined ? last : streamKey(stream, groupOf(position!));
    if (key !== last) add(key!);
    last = key;
  }
}

/** How a table of the current schema is stored in entries that were written with another schema. */
export interface StoredTable {
  readonly names: readonly string[];
  /** The migration steps that its rows go through. They can change keys. */
  readonly steps: readonly unknown[];
}

/** The stored tables, by their current names. Several stored tables can have been merged into one. */
export function storedTables(mapping: SchemaMapping): ReadonlyMap<string, StoredTable> {
  const tables = new Map<string, StoredTable>();
  for (const { name, version } of mapping.written.tables) {
    const now = mapping.tableOf(name);
    if (now === undefined) continue;
    const { names = [], steps = [] } = tables.get(now.name) ?? {};
    tables.set(now.name, { names: [...names, name], steps: [...steps, ...now.upcasts.slice(version - 1)] });
  }
  return tables;
}

/** A hash of the source code of the tables' migration steps; undefined if there are no steps. */
export function migrationId(tables: ReadonlyMap<string, StoredTable>): string | undefined {
  const migrated = [...tables].filter(([, { steps }]) => steps.length > 0);
  const ids = migrated.map(([name, { steps }]) => rowKey(name, steps.map(String)).toString(16));
  return ids.length === 0 ? undefined : ids.join(' ');
}

/** The `migrationId` for all steps of a schema, as one number. */
export function allMigrationsId({ tables }: CurrentSchema): string {
  const all = new Map(tables.map(({ name, upcasts }) => [name, { names: [name], steps: upcasts }]));
  return hashText(FNV_BASIS, migrationId(all) ?? '').toString(16);
}
