import { toMemoirError } from '../../codecs/bytes/value-error.js';
import type { CurrentSchema } from '../../codecs/evolution/current-schema.js';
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
import { platform } from '../../platform/platform.js';
import { inSlices, SLICE_MS } from '../../platform/scheduling/time-slices.js';
import { schemasAfter } from '../encoding/log-history.js';
import { snapshotSchema } from '../../log/format/stored-schemas.js';
import { NO_ROWS } from '../snapshots/snapshot-loader.js';

/** Maps each table's first id to the last offset to search, which is never before the newest snapshot. */
export type TableSearch = Map<string, number>;

interface Source {
  readonly log: ReadableLog;
  readonly current: CurrentSchema;
  readonly codec: ByteCodec;
}

/** Returns the tables of which neither the newest snapshot nor a retained batch has a row. @throws `Damaged` */
export async function withoutRows(source: Source, tables: TableSearch): Promise<TableSearch> {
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
