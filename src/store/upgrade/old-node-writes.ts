// What the entries of memoir 0.13 and earlier write into the store of a node's machine, beside commands. A write set
// has what a transaction has written on the leader: a header as JSON text, and then a batch in the JSON codec.

import { ByteReader } from '../../codecs/bytes/byte-reader.js';
import { currentSchema } from '../../codecs/evolution/current-schema.js';
import { migratingReaders } from '../../codecs/evolution/schema-readers.js';
import { json } from '../../codecs/json/json-codec.js';
import { sizeOf } from '../../codecs/values/plain-data.js';
import { guardRow } from '../../codecs/values/row-guards.js';
import { Engine } from '../../engine/tables/engine.js';
import { applyOutboxChange, type OutboxChange } from '../../changes/effects/outbox-change.js';
import { loadHistory } from '../../snapshots/encoding/log-history.js';
import { eventsOf } from '../../commands/events/transaction-events.js';
import { changeOf } from '../../txn/writes/row-change.js';
import { readState } from '../../snapshots/read-state.js';
import { takeSnapshot } from '../../snapshots/snapshot.js';
import { hashRows } from '../../snapshots/state-hashes/rows-hash.js';
import type { AnyBatch, AnyChange, Meta } from '../../log/batch.js';
import type { LogEntry, ReadableLog, WrittenSchema } from '../../log/byte-log.js';
import { BatchDecoder } from '../../log/format/batch-coder.js';
import { hashedSequences } from '../../log/format/dependency-sequences.js';
import { BODY_BYTES_MAX } from '../../log/format/frame.js';
import { schemaInNotes } from '../../log/format/schema-notes.js';
import type { Position } from '../../log/position.js';
import { rebuildsIn, validSinceEntry } from '../../log/system-catalog/projection-dependencies.js';
import { projectionStatus } from '../../log/system-catalog/projection-versions.js';
import type { BatchSequences } from '../../log/system-catalog/sequences.js';
import { runStepsNow } from '../../platform/async/steps.js';
import { platform } from '../../platform/platform.js';
import type { ProjectionDefinition } from '../../projections/definition/projection.js';
import { endRebuild } from '../../projections/projection-rebuilder.js';
import { encodeBatch } from '../../txn/commit/encode-batch.js';
import { PublicTransaction, type OpenTransaction } from '../../txn/transaction.js';
import type { FullParts } from '../full-parts.js';
import type { FullSettings } from '../full-settings.js';
import { memoryPartsWith } from '../memory-parts.js';
import { STORE_PARTS } from '../store-reader.js';

export interface WriteSet {
  /** A change has `before` only if it deletes the row. */
  readonly batch: AnyBatch;
  /** The projection whose rebuilt rows these are. */
  readonly rebuilds?: string;
  /** The streams to truncate, each with the first position that stays. */
  readonly truncations?: readonly (readonly [string, number])[];
  readonly forgottenStreams?: readonly string[];
}

interface Header extends Omit<WriteSet, 'batch'>, Position {
  readonly schema: WrittenSchema['notes'];
}

export class OldNodeWrites {
  readonly parts: FullParts;

  constructor(store: object) {
    const { parts } = (store as { [STORE_PARTS](): { parts: FullParts } })[STORE_PARTS]();
    this.parts = parts;
    if (parts.settings.rebuild !== 'online') return;
    const defer = (): void => parts.rebuilds.defer(this.#stale);
    parts.projectionGuard.activate();
    parts.feed.add({ reset: defer });
    defer();
  }

  /** Returns undefined if the write set was computed for another state. */
  decode(bytes: Uint8Array): WriteSet | undefined {
    const { log, settings } = this.parts;
    const from = new ByteReader(bytes);
    const { lineage, offset, schema, ...rest } = JSON.parse(from.string()) as Header;
    if (lineage !== log.lineage || offset !== log.head + 1) return undefined;
    const readers = migratingReaders(json, schemaInNotes(schema), currentSchema(settings), 'the write set');
    return { ...rest, batch: runStepsNow(new BatchDecoder(readers).readInSteps(from)) };
  }

  /** The body of the transaction of an undo or a merge. The leader has checked its constraints. */
  repeat(tx: object, writeSet: WriteSet): void {
    repeatWrites(PublicTransaction.openOf(tx as PublicTransaction), writeSet);
  }

  /** Appends the batch with the rebuilt rows of a projection, and returns its offset. No folds run. */
  swap(writeSet: WriteSet, id: string, meta: Meta): number {
    const { transactions, projector } = this.parts;
    const name = writeSet.rebuilds!;
    const write = (tx: OpenTransaction): readonly AnyChange[] => {
      repeatWrites(tx, writeSet);
      projector!.recordVersions(tx, name);
      tx.setSequence(...validSinceEntry(name, tx.offset));
      return tx.engine.changes(changeOf);
    };
    const batch = transactions.append(write, meta, id);
    endRebuild(this.parts, name, batch);
    return batch.offset;
  }

  /** Appends the batch of an outbox entry, and returns its offset. A mark is stored as a `skip` of its JSON. */
  changeOutbox(effect: string, given: OutboxChange, id: string, meta: Meta): number {
    const change = given.kind === 'skip' && given.key.startsWith('{') ? (JSON.parse(given.key) as OutboxChange) : given;
    const write = (tx: OpenTransaction): readonly AnyChange[] => {
      applyOutboxChange(tx, this.parts.outbox!.outbox, effect, change);
      return tx.engine.changes(changeOf);
    };
    return this.parts.transactions.append(write, meta, id).offset;
  }

  /** Makes a handler fail if it reads a stale table. Under rules version 0, it can catch the error. */
  guard<A>(handler: () => A): A {
    const { settings, projectionGuard, rebuilds } = this.parts;
    return rebuilds.hasStale && settings.rules.version >= 1 ? projectionGuard.withoutStaleReads(handler) : handler();
  }

  /** True while the leader of the entries was building a projection. */
  get isRebuilding(): boolean {
    return this.#stale.length > 0;
  }

  /** The newest batch, as a folder stores it. */
  encodeNewest(): LogEntry {
    const batch = this.parts.metadata.newest!;
    const format = this.parts.written(batch);
    return { offset: batch.offset, body: encodeBatch(batch, format, BODY_BYTES_MAX), schema: format.schema };
  }

  /** The sequences that mark the projections which a conversion has just built as valid from the next batch on. */
  builtSequences(): BatchSequences {
    const { metadata, log } = this.parts;
    const built = rebuildsIn(metadata.sequences).filter(([, since]) => since === log.head);
    return Object.fromEntries(built.map(([name]) => validSinceEntry(name, log.head + 1)));
  }

  get #stale(): readonly ProjectionDefinition[] {
    const { settings, metadata } = this.parts;
    return settings.projections.filter(({ name }) => projectionStatus(metadata.sequences, name) === 'missed');
  }
}

function repeatWrites(tx: OpenTransaction, { batch, truncations = [], forgottenStreams = [] }: WriteSet): void {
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

/** A snapshot of the newest state of a log, under the definitions of a machine. */
export async function snapshotOfLog(settings: FullSettings, log: ReadableLog): Promise<Uint8Array> {
  await loadHistory(settings.releases, log);
  const state = await readState({ settings, engine: new Engine(settings.definitions, settings.filterRows) }, log);
  return await takeSnapshot(memoryPartsWith(settings, log.lineage, state.engine, state), 'the old state').toBytes();
}

/** The hash by which the members compare their states at the upgrade. No batch may be applied meanwhile. */
export async function hashOfState({ engine, metadata }: FullParts): Promise<string> {
  const hash = (await hashRows(engine, true, platform))!;
  for (const sequence of hashedSequences(metadata.sequences)) hash.add('sequence', sequence);
  for (const stream of metadata.streams) hash.add('stream', stream);
  return hash.digest().toHex();
}
