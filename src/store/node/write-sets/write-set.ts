// A write set is what a transaction has written on the leader, which the other nodes apply without running its body.
// Its bytes are a header as JSON text, then a batch in the JSON codec. See docs/design/clusters.md#write-sets.

import { ByteReader } from '../../../codecs/bytes/byte-reader.js';
import { ByteWriter } from '../../../codecs/bytes/byte-writer.js';
import { currentSchema } from '../../../codecs/evolution/current-schema.js';
import { migratingReaders } from '../../../codecs/evolution/schema-readers.js';
import { json } from '../../../codecs/json/json-codec.js';
import { sizeOf } from '../../../codecs/values/plain-data.js';
import { guardRow } from '../../../codecs/values/row-guards.js';
import { eventsOf, forgottenBy, truncationsOf } from '../../../features/events/transaction-events.js';
import { createBatch, type AnyBatch } from '../../../log/batch.js';
import type { WrittenSchema } from '../../../log/byte-log.js';
import { BatchDecoder, BatchEncoder } from '../../../log/format/batch-coder.js';
import { schemaInNotes, schemaNotes } from '../../../log/format/schema-notes.js';
import { MemoirError } from '../../../platform/errors.js';
import { platform } from '../../../platform/platform.js';
import { TimeSlice } from '../../../platform/scheduling/time-slices.js';
import type { OpenTransaction } from '../../../txn/transaction.js';
import { changeOf } from '../../../txn/writes/row-change.js';
import type { FullParts } from '../../full-parts.js';
import type { Steps } from '../../../platform/async/steps.js';
import type { Pacer } from '../../../platform/scheduling/pacer.js';

/** Limits a write set: nodes apply it without yielding, and raftd replaces a leader that blocks for 5 s. */
const ROWS_MAX = 200_000;
const BYTES_MAX = 2 ** 25;

export interface WriteSet {
  /** What the body of a transaction has written. A change has `before` only if it deletes the row. */
  readonly batch: AnyBatch;
  /** The projection whose rebuilt rows these are. */
  readonly rebuilds?: string;
  /** The streams to truncate, each with the first position that stays. */
  readonly truncations?: readonly (readonly [string, number])[];
  readonly forgottenStreams?: readonly string[];
}

interface Header extends Omit<WriteSet, 'batch'> {
  readonly lineage: string;
  readonly offset: number;
  readonly schema: WrittenSchema['notes'];
}

/** What a transaction has written since a savepoint of its engine. */
export function captureWrites(tx: OpenTransaction, savepoint: number): WriteSet {
  const { offset, at, meta, events = [], changedSequences } = tx;
  const changes = tx.engine.changes(
    (table, before, after) => changeOf(table, after === undefined ? before : undefined, after),
    savepoint,
  );
  const sequences = changedSequences && Object.fromEntries(changedSequences);
  return {
    batch: createBatch({ offset, at, id: undefined, meta, changes, events, sequences }),
    truncations: [...truncationsOf(tx)],
    forgottenStreams: forgottenBy(tx),
  };
}

/** Repeats the writes in a transaction. The leader has checked their constraints on the same state. */
export function repeatWrites(tx: OpenTransaction, writeSet: WriteSet): void {
  const { batch, truncations = [], forgottenStreams = [] } = writeSet;
  const { engine } = tx;
  for (const { type, data, stream } of batch.events) eventsOf(tx).emitted.emit(type, data, { stream }, 'normalize');
  for (const [stream, before] of truncations) eventsOf(tx).truncate(stream, before);
  for (const stream of forgottenStreams) eventsOf(tx).forget(stream);
  for (const [name, value] of Object.entries(batch.sequences ?? {})) tx.recordSequence(name, value);
  for (const { table: name, key, before, after } of batch.changes) {
    const table = engine.tables.get(name)!;
    const primaryKey = table.toPrimaryKey(key);
    guardRow(after, tx.guards);
    if (after !== undefined) table.prepare(after);
    engine.put(table, primaryKey, table.slotOf(primaryKey), after);
    tx.bytes += sizeOf(after ?? before);
  }
}

/** Encodes in time slices. @throws (rejects) `BatchTooLarge` */
export async function encodeWriteSet(parts: FullParts, { batch, ...rest }: WriteSet): Promise<Uint8Array> {
  if (batch.changes.length > ROWS_MAX) throw tooLarge(ROWS_MAX, 'rows', rest.rebuilds);
  const schema = schemaInNotes(parts.written(batch).schema.notes);
  const header: Header = { ...rest, lineage: parts.log.lineage, offset: batch.offset, schema: schemaNotes(schema) };
  const to = new ByteWriter();
  const slice = new TimeSlice(platform);
  to.string(JSON.stringify(header));
  for (const _ of new BatchEncoder(json, schema).writeInSteps(batch, to)) {
    if (to.at > BYTES_MAX) break;
    if (slice.isDue(true)) await slice.pause();
  }
  if (to.at > BYTES_MAX) throw tooLarge(BYTES_MAX, 'bytes', rest.rebuilds);
  return to.since(0);
}

/** Returns undefined unless the write set was computed for the current state of the store. */
export function* decodeWriteSet(
  { log, settings }: FullParts,
  bytes: Uint8Array,
  pacer: Pacer,
): Steps<WriteSet | undefined> {
  const from = new ByteReader(bytes);
  const { lineage, offset, schema, ...rest } = JSON.parse(from.string()) as Header;
  if (lineage !== log.lineage || offset !== log.head + 1) return undefined;
  const readers = migratingReaders(json, schemaInNotes(schema), currentSchema(settings), 'the write set');
  const reading = new BatchDecoder(readers).readInSteps(from);
  for (;;) {
    const step = reading.next();
    if (step.done === true) return { ...rest, batch: step.value };
    if (pacer.isDue()) yield pacer.pause();
  }
}

function tooLarge(limit: number, unit: string, projection: string | undefined): MemoirError {
  const problem = `changes more than ${limit} ${unit}, which is the most that a cluster applies in one entry`;
  const message =
    projection === undefined
      ? `the batch ${problem}: undo or merge a smaller part`
      : `the rebuild of ${projection} ${problem}. Deploy a release that splits the projection, runs it with ` +
        'node.store.project, or returns to its previous definition';
  return new MemoirError('BatchTooLarge', message, { limit, ...(projection !== undefined && { projection }) });
}
