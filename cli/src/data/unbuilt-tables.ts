// A table that a release adds was empty before, unless it belongs to a projection: then its rows are unknown. Schemas
// do not say which kind a table is, but a projection is built by a batch of its own when the release opens the log.
import { MemoirError, type Batch, type Events, type Tables } from 'memoir';
import { rebuiltBy, sequencesOf } from 'memoir/internal';
import type { LogEntry, ReadableLog } from 'memoir/log';

import { parseSchema } from './schema.js';

/** By table: its projection, and the offset of the batch that has built it. */
export type UnbuiltTables = ReadonlyMap<string, { readonly projection: string; readonly builtAt: number }>;

/** The sequences of the batches that a release writes when it opens a log: upgrades, settings and builds. */
const OPENING = /^memoir\.(upgrade|setting\.|dependency\.|projection\.)/;

/**
 * Finds the tables whose projection was built after an offset. Reads the log from there until a batch has each table.
 *
 * @param batchAt decodes a batch
 */
export async function findUnbuiltTables(
  log: ReadableLog,
  tables: readonly string[],
  at: number,
  batchAt: (offset: number) => Promise<Batch<Tables, Events> | undefined>,
): Promise<UnbuiltTables> {
  const unbuilt = new Map<string, { projection: string; builtAt: number }>();
  if (at < log.floor - 1 || at >= log.head) return unbuilt;
  const undecided = new Set(tables);
  const tablesIn = schemaReader();
  for await (const entry of log.read(Math.max(at, log.floor))) {
    const defined = tablesIn(entry).filter((table) => undecided.has(table));
    if (!isOfOpening(entry)) {
      for (const table of defined) undecided.delete(table);
    } else if (defined.length > 0) {
      const batch = (await batchAt(entry.offset))!;
      const projection = rebuiltBy(batch);
      if (projection === undefined) continue;
      const built = new Set([projection, ...batch.changes.map(({ table }) => table)]);
      for (const table of defined.filter((name) => built.has(name))) {
        undecided.delete(table);
        if (entry.offset > at) unbuilt.set(table, { projection, builtAt: entry.offset });
      }
    }
    if (undecided.size === 0) break;
  }
  return unbuilt;
}

/** @throws `ProjectionStale` */
export function refuseUnbuilt(unbuilt: UnbuiltTables, table: string, offset: number): void {
  const found = unbuilt.get(table);
  if (found === undefined || offset >= found.builtAt) return;
  const { projection, builtAt } = found;
  const message =
    `table ${table} is not up to date at offset ${offset}, because its batch was written without the projection ` +
    `${projection}: read it at offset ${builtAt} or later`;
  throw new MemoirError('ProjectionStale', message, { table, projection, offset });
}

/** False for a batch after which all tables of its schema are up to date. */
function isOfOpening(entry: LogEntry): boolean {
  return entry.offset > 1 && sequencesOf(entry).some(([name]) => OPENING.test(name));
}

/** Returns a function that lists the tables in the schema of an entry. */
function schemaReader(): (entry: LogEntry) => readonly string[] {
  const known = new Map<string, readonly string[]>();
  return ({ schema: { fingerprint, notes } }) => {
    if (!known.has(fingerprint))
      known.set(
        fingerprint,
        parseSchema(notes['memoir.schema']!).tables.map(({ name }) => name),
      );
    return known.get(fingerprint)!;
  };
}
