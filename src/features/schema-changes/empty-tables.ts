// A single store accepts any change to a table that has no current or retained row. See ADR 075.

import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
import { checkReadable, unreadableTables } from '../../codecs/evolution/incompatibilities.js';
import { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import type { ReadableLog } from '../../log/byte-log.js';
import { schemaInNotes } from '../../log/format/schema-notes.js';
import { schemasAfter } from '../encoding/log-history.js';
import { snapshotSchema } from '../../log/format/stored-schemas.js';
import { changeOf, type ReleaseChange } from './release-changes.js';
import { withoutRows, type TableSearch } from './row-search.js';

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
