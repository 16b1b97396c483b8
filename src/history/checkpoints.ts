import type { StoreSchema } from '../codecs/schema/store-schema.js';
import { toMemoirError } from '../codecs/bytes/value-error.js';
import type { CurrentSchema } from '../codecs/evolution/current-schema.js';
import { migratingReaders } from '../codecs/evolution/schema-readers.js';
import { json } from '../codecs/json/json-codec.js';
import type { ByteCodec } from '../codecs/schema/byte-codec.js';
import { decodeSnapshot, readSnapshotHeader, type SnapshotSink } from '../log/format/snapshot-decoder.js';
import type { SnapshotLayout } from '../log/format/snapshot-layout.js';
import type { Log } from '../log/log.js';
import type { Listener } from '../log/memory/feed.js';
import { detached } from '../platform/async/async-context.js';
import type { Scheduler } from '../platform/scheduling/time-slices.js';
import { PinnedView } from '../engine/views/view.js';
import { Snapshot } from '../snapshots/snapshot.js';
import { UnknownTables } from '../log/format/unknown-tables.js';
import type { Engine } from '../engine/tables/engine.js';
import type { Retention } from '../engine/history/retention.js';

export interface CheckpointParts {
  readonly engine: Engine;
  readonly log: Log;
  readonly retention: Retention;
  readonly codec: ByteCodec;
  /** The current snapshot format. */
  readonly layout: () => SnapshotLayout;
  readonly scheduler: Scheduler;
  readonly onError: (error: unknown) => void;
}

/** Length of a time slice, in ms. */
const CHECKPOINT_SLICE_MS = 2;

/** The encoded state at an offset. Bytes that have left the process must have been verified. */
export class Checkpoint {
  constructor(
    readonly offset: number,
    readonly bytes: Uint8Array,
    readonly codec: ByteCodec,
  ) {}

  get schema(): StoreSchema {
    return readSnapshotHeader(this.bytes, [this.codec, json]).schema;
  }

  /** Passes the rows to `sink`, converted to the current tables, one per step. */
  decode(current: CurrentSchema, sink: SnapshotSink): Generator<undefined> {
    const file = readSnapshotHeader(this.bytes, [this.codec, json]);
    const row: SnapshotSink['row'] = (value, reader) => {
      if (reader.table !== undefined) current.codecCheck?.checkPastRow(reader.table, value, this.offset);
      sink.row(value, reader);
    };
    const readers = migratingReaders(file.codec, file.schema, current, 'a checkpoint');
    return decodeSnapshot(file, readers, { ...sink, row });
  }
}

/**
 * Encoded states at regular intervals, from which older states are rebuilt. A checkpoint is written in the background,
 * in short slices, before its row versions are removed from memory, and is dropped when retention removes its batches.
 */
export class Checkpoints implements Listener {
  readonly #parts: CheckpointParts;
  #all: Checkpoint[] = [];
  #current: Snapshot | undefined;
  #isRunning = false;
  #hasEnded = false;

  constructor(parts: CheckpointParts) {
    this.#parts = parts;
  }

  /** Oldest first. */
  get all(): readonly Checkpoint[] {
    return this.#all;
  }

  get bytes(): number {
    return this.#all.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  deliver(): void {
    this.trim();
    if (this.#isRunning || this.#parts.retention.checkpointDue === undefined) return;
    this.#isRunning = true;
    void detached(() => this.#run());
  }

  /** Drops checkpoints whose next batch has been removed, since nothing can be replayed from them. */
  trim(): void {
    const { oldestState } = this.#parts.retention;
    while (this.#all.length > 0 && this.#all[0]!.offset < oldestState) this.#all.shift();
    if (this.#current !== undefined && this.#current.offset < oldestState) this.#cancel();
  }

  reset(): void {
    this.#all = [];
    this.#cancel();
    // The new log may already have enough batches for a checkpoint.
    this.deliver();
  }

  end(): void {
    this.#hasEnded = true;
    this.#cancel();
  }

  async #run(): Promise<void> {
    const { retention, scheduler } = this.#parts;
    await scheduler.pause();
    for (let due = retention.checkpointDue; due !== undefined && !this.#hasEnded; due = retention.checkpointDue) {
      await this.#write(due);
      await this.#removeVersions();
    }
    this.#isRunning = false;
  }

  /** Removes the row versions that were kept for a checkpoint, without waiting for the next batch. */
  async #removeVersions(): Promise<void> {
    const { retention, scheduler } = this.#parts;
    do {
      retention.trim();
      this.trim();
      await scheduler.pause();
      // Stop once the store is closed: nothing completes its indexes then, so the loop might never end.
    } while (retention.needsMaintenance && !this.#hasEnded);
  }

  async #write(offset: number): Promise<void> {
    const { engine, log, retention, codec, layout, scheduler, onError } = this.#parts;
    // Retention keeps the row versions of a due checkpoint. They are not pinned, so they cannot block writes.
    const pinned = { version: retention.versions.at(offset), offset, tables: engine.tables, release: () => {} };
    // Only rows are needed: readers of past states do not see ids, sequences and times.
    const none = new Map<string, number>();
    const nothing = { sequences: none, streams: none, unknown: new UnknownTables(), ids: [], newest: undefined };
    const state = { view: new PinnedView(engine, pinned, log.lineage), at: -Infinity, ...nothing };
    const snapshot = new Snapshot(layout(), state, scheduler);
    this.#current = snapshot;
    try {
      const bytes = await snapshot.toBytes({ sliceMs: CHECKPOINT_SLICE_MS });
      if (this.#isDue(snapshot)) this.#all.push(new Checkpoint(offset, bytes, codec));
    } catch (error) {
      // Without this checkpoint, the states around it take longer to rebuild.
      if (this.#isDue(snapshot)) onError(toMemoirError(error, `the checkpoint at offset ${offset}`));
    }
    if (this.#isDue(snapshot)) retention.completeCheckpoint();
    if (this.#current === snapshot) this.#current = undefined;
  }

  /** False if the checkpoint was cancelled, or if its row versions may have been removed while it was encoded. */
  #isDue(snapshot: Snapshot): boolean {
    return this.#current === snapshot && this.#parts.retention.checkpointDue === snapshot.offset;
  }

  #cancel(): void {
    const current = this.#current;
    this.#current = undefined;
    current?.close();
  }
}
