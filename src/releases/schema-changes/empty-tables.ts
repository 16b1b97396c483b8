// A single store accepts any change to a table that has no current or retained row.
// See src/codecs/README.md#empty-tables-and-patches.

import { toMemoirError } from '../../codecs/bytes/value-error.js';
import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { checkReadable, unreadableTables } from '../../codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { unconvertedReaders } from '../../codecs/evolution/schema-readers.js';
import { json } from '../../codecs/json/json-codec.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { BatchDecoder } from '../../log/format/batch-coder.js';
import { codecOf, schemaInNotes } from '../../log/format/schema-notes.js';
import {
  decodeSnapshot,
  readSnapshotHeader,
  verifyChecksum,
  type SnapshotSink,
} from '../../log/format/snapshot-decoder.js';
import { snapshotSchema } from '../../log/format/stored-schemas.js';
import { platform } from '../../platform/platform.js';
import { inSlices, SLICE_MS } from '../../platform/scheduling/time-slices.js';
import { schemasAfter } from '../../snapshots/encoding/log-history.js';
import { NO_ROWS } from '../../snapshots/snapshot-loader.js';
import { changeOf, type ReleaseChange } from './release-changes.js';

/** Maps each table's first id to the last offset to search, which is never before the newest snapshot. */
type TableSearch = Map<string, number>;

interface Source {
  readonly log: ReadableLog;
  readonly current: CurrentSchema;
  readonly codec: ByteCodec;
}

/**
 * Checks that each table with an incompatible change was empty up to that change. Reads nothing if this release was
 * the last to open the log.
 *
 * @throws `SchemaIncompatible` with the reasons of the tables that had rows
 */
export async function checkChangedTables(log: ReadableLog, current: CurrentSchema, codec: ByteCodec): Promise<void> {
  if (current.releases?.isSingleStore !== true || hasOpenedLast(current)) return;
  const stored = await schemasOfState(log, current);
  const search: TableSearch = new Map();
  for (const { mapping, to } of stored)
    for (const { name } of unreadableTables(mapping)) search.set(mapping.firstIdOf(name), to);
  const empty = await withoutRows({ log, current, codec }, search);
  for (const { mapping, what } of stored)
    checkReadable(mapping, what, ({ name }) => empty.has(mapping.firstIdOf(name)));
}

function hasOpenedLast(current: CurrentSchema): boolean {
  const { newest } = current.releases!.found;
  if (newest === undefined) return true;
  // Also compare the tables: the history records releases that differ only in a primary key as one release.
  const isSameRelease = (newest.record?.release ?? 0) === current.releases!.of().release;
  return isSameRelease && unreadableTables(SchemaMapping.of(newest, current)).length === 0;
}

/** The schemas of the newest snapshot and of later batches, each with the last offset that it was used for. */
async function schemasOfState(log: ReadableLog, current: CurrentSchema) {
  const use = (schema: StoreSchema, to: number, what: string) => ({
    mapping: SchemaMapping.of(schema, current),
    to,
    what,
  });
  const snapshot = await snapshotSchema(log);
  const ranges = await schemasAfter(log, snapshot?.offset ?? 0);
  const ofBatches = ranges.map(({ schema, to }) => use(schemaInNotes(schema.notes), to, 'the log'));
  return snapshot === undefined ? ofBatches : [use(snapshot.schema, snapshot.offset, 'the snapshot'), ...ofBatches];
}

/** Lists the redefined empty tables, for the plan of a release that can open the log. */
export function emptyTableChanges(mapping: SchemaMapping): ReleaseChange[] {
  const note = 'a row that one release writes can make the log refuse the other; so can rows in other logs';
  return unreadableTables(mapping).map(({ name }) => changeOf(`redefines the empty table ${name}`, 'limited', note));
}

/** Returns the tables of which neither the newest snapshot nor a retained batch has a row. @throws `Damaged` */
async function withoutRows(source: Source, tables: TableSearch): Promise<TableSearch> {
  const left = new Map(tables);
  try {
    if (left.size > 0) await searchSnapshot(source, left);
    if (left.size > 0) await searchBatches(source, left);
  } catch (error) {
    throw toMemoirError(error, 'the log');
  }
  return left;
}

async function searchSnapshot({ log, current, codec }: Source, left: TableSearch): Promise<void> {
  const newest = await snapshotSchema(log);
  if (newest === undefined) return;
  const file = readSnapshotHeader(await log.shelf.open(newest.offset), [json, codec]);
  const idOf = tableIds(file.schema, current);
  const sink: SnapshotSink = {
    ...NO_ROWS,
    wants: ({ table }) => left.has(idOf(table!)),
    row: (_, { table }) => left.delete(idOf(table!)),
  };
  for (const steps of [verifyChecksum(file), decodeSnapshot(file, unconvertedReaders(file.codec, file.schema), sink)])
    for await (const _ of inSlices(steps, SLICE_MS, platform)) if (left.size === 0) return;
}

/** Reads only the batches whose schema has one of the tables. */
async function searchBatches({ log, current, codec }: Source, left: TableSearch): Promise<void> {
  for (const { from, to, schema } of (await schemasAfter(log, 0)).toReversed()) {
    const written = schemaInNotes(schema.notes);
    const idOf = tableIds(written, current);
    const isWanted = (table: string, offset: number): boolean => offset <= (left.get(idOf(table)) ?? 0);
    if (!written.tables.some(({ name }) => isWanted(name, from))) continue;
    const decoder = new BatchDecoder(unconvertedReaders(codecOf(schema.notes, codec), written));
    for await (const { offset, body } of log.read(Math.max(from, log.floor), Math.min(to, log.head))) {
      for (const { table } of decoder.decode(body).changes) if (isWanted(table, offset)) left.delete(idOf(table));
      if (left.size === 0) return;
    }
  }
}

function tableIds(written: StoreSchema, current: CurrentSchema): (stored: string) => string {
  const mapping = SchemaMapping.of(written, current);
  const ids = new Map(written.tables.map(({ name }) => [name, mapping.firstIdOf(name)]));
  return (stored) => ids.get(stored)!;
}
