import { toMemoirError } from '../../codecs/bytes/value-error.js';
import { refuseRenumberedSteps } from '../../codecs/evolution/renumbered-steps.js';
import type { Releases } from '../../codecs/schema-history/releases.js';
import type { StoreSchema } from '../../codecs/schema/store-schema.js';
import type { ByteLog, ReadableLog, WrittenSchema } from '../../log/byte-log.js';
import { SCHEMA_NOTE, schemaInNotes, WRITER_NOTE } from '../../log/format/schema-notes.js';
import { newestSchema, snapshotSchema } from '../../log/format/stored-schemas.js';
import type { IndexableLog, SchemaRange } from '../../log/stored/indexed-log.js';

type Log = ReadableLog & IndexableLog;

/**
 * Reads the history of the schema of a log, or infers it. Call it before anything of the log is decoded.
 *
 * @throws `SchemaIncompatible` if the release has renumbered a step
 */
export async function loadHistory(releases: Releases | undefined, log: Log): Promise<void> {
  if (releases === undefined) return;
  await startHistory(releases, log);
  const { newest } = releases.found;
  if (newest !== undefined && log.head > 0) refuseRenumberedSteps(newest, releases);
}

async function startHistory(releases: Releases, log: Log): Promise<void> {
  try {
    const newest = await newestSchema(log);
    releases.start(newest === undefined ? [] : [newest]);
    if (newest?.record !== undefined) return;
    // Skip the costly search for older schemas if this release was the last to write to the log.
    const known = new Set(log.schemas?.().map(({ schema }) => schema.notes[SCHEMA_NOTE]));
    if (newest !== undefined && releases.toStore() === undefined && known.size <= 1) return;
    releases.start([...(await olderSchemas(log)), ...(newest === undefined ? [] : [newest])]);
  } catch (error) {
    throw toMemoirError(error, 'the header of a log file');
  }
}

/**
 * Records a new release, a rollback or a writer note in the log's schema. Does nothing if the log is empty, or can
 * store a schema only together with a batch.
 */
export async function recordRelease(log: ByteLog, schema: WrittenSchema): Promise<void> {
  const newest = await log.newestSchema?.();
  if (newest === undefined && log.head === 0) return;
  const own = schemaInNotes(schema.notes).record;
  const stored = newest && schemaInNotes(newest.notes).record;
  const added = (own?.history.releases.length ?? 0) - (stored?.history.releases.length ?? 0);
  if (added > 0 || (added === 0 && !isSameRelease(schema, newest))) await log.recordSchema?.(schema);
}

/** True if two schemas of one log were written by the same release, with the same projections. */
export function isSameRelease(one: WrittenSchema, other: WrittenSchema | undefined): boolean {
  const releaseOf = (schema: WrittenSchema | undefined) => schema && schemaInNotes(schema.notes).record?.release;
  return releaseOf(one) === releaseOf(other) && one.notes[WRITER_NOTE] === other?.notes[WRITER_NOTE];
}

/** The schema of the release that has written to a log, or opened it, last. */
export async function newestStoredSchema(log: ReadableLog): Promise<StoreSchema | undefined> {
  return (await newestSchema(log)) ?? (await snapshotSchema(log))?.schema;
}

/** The schemas that the current state was written with, and all that the log can list without reading its entries. */
async function olderSchemas(log: Log): Promise<readonly StoreSchema[]> {
  const snapshot = await snapshotSchema(log);
  const ranges = log.schemas?.() ?? (await schemasAfter(log, snapshot?.offset ?? 0));
  const distinct = ranges.filter(({ schema }, i) => schema.fingerprint !== ranges[i - 1]?.schema.fingerprint);
  const all = distinct.map(({ from, schema }) => ({ offset: from - 0.5, schema: schemaInNotes(schema.notes) }));
  return [...all, ...(snapshot === undefined ? [] : [snapshot])]
    .sort((a, b) => a.offset - b.offset)
    .map(({ schema }) => schema);
}

/** The schemas of the entries after an offset. */
export async function schemasAfter(log: Log, offset: number): Promise<readonly SchemaRange[]> {
  const first = Math.max(offset + 1, log.floor);
  if (first > log.head) return [];
  if (log.schemas !== undefined) return log.schemas().filter(({ from, to }) => to >= Math.max(from, first));
  const found: { readonly from: number; to: number; readonly schema: WrittenSchema }[] = [];
  for await (const { offset: to, schema } of log.read(first)) {
    const last = found.at(-1);
    if (schema.fingerprint === last?.schema.fingerprint) last.to = to;
    else found.push({ from: to, to, schema });
  }
  return found;
}
