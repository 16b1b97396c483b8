import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import type { Key } from '../../codecs/keys/key.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Steps } from '../../platform/async/steps.js';
import type { AnyBatch } from '../batch.js';
import type { DiskSpace } from '../stored/indexed-log.js';
import type { BatchSelection } from './batch-selection.js';
import type { HistoryStamp } from './history-stamp.js';

/** Reads batches in any order. It reads ahead while they are consecutive, forwards or backwards. */
export interface BatchReader {
  /** @throws `OffsetCompacted`, `Damaged`, `SchemaIncompatible`, `FormatUnknown` */
  at(offset: number): Steps<AnyBatch>;
  /**
   * Like `at`, without the cost of a generator. Undefined if `at` would have to read or pause.
   *
   * @param last lets it skip a run of batches without selected parts, and return a later one up to this offset
   */
  find?(offset: number, last?: number): AnyBatch | undefined;
}

/** The batches that an index lists under some keys. */
export interface FoundBatches {
  /** Ascending. */
  readonly offsets: readonly number[];
  /** Set if these batches can be read, in this order, faster than with `Archive.reader`. */
  readonly reader?: BatchReader;
}

/** Two offsets, inclusive. */
export interface OffsetRange {
  readonly from: number;
  readonly to: number;
}

export interface SearchRange extends OffsetRange {
  /** The search may stop after this many batches. The result has no gap: it lacks only later batches. */
  readonly limit?: number | undefined;
}

/** A batch whose rows keep the stored fields that the current definitions lack. */
export interface BatchToUndo {
  readonly batch: AnyBatch;
  /** True if the batch also changed tables that the current definitions lack. */
  readonly isPartial: boolean;
}

/** The location of an event in the log. */
export interface EventLocation {
  /** Its position in its stream. */
  readonly position: number;
  /** The offset of its batch. */
  readonly offset: number;
  /** Its index among the events of the batch. */
  readonly indexInBatch: number;
}

/** The location of an event, with its batch. */
export interface FoundEvent extends EventLocation {
  readonly batch: AnyBatch;
}

/** The events of one stream whose batches are no longer in memory. */
export interface ArchivedStream {
  /** The first event whose stream position is in [position, last]. */
  atOrAfter(position: number, last: number): FoundEvent | undefined;
  atOrBefore(position: number): FoundEvent | undefined;
  /** The position of the oldest event, if it is at most `last`. */
  firstPosition(last: number): number | undefined;
}

/** The events of a stream that a search of the log has found. */
export interface ScannedStream extends ArchivedStream {
  /** The newest batch that was searched. */
  readonly to: number;
  /** The stamp of the retained log, taken before the search. */
  readonly stamp: HistoryStamp;
  /** The estimated memory of the scanned stream, whose batches hold only this stream's events. */
  readonly bytes: number;
}

/** Whether the schema of a batch lacks a table, or has it with or without migration steps left to run. */
export type StoredForm = 'absent' | 'unmigrated' | 'current';

/** The batches and older snapshots in a log outside the process, converted to the current schema when they are read. */
export interface Archive {
  /** The oldest batch that may be read. */
  readonly floor: number;
  /** True if the archive can be read synchronously. */
  readonly isSync: boolean;
  /** Increases when batches that were read may have been replaced, by an erasure or a restore. */
  readonly version: number;
  /** The oldest batch that would be in memory if opening the store had loaded all that `keep` allows. */
  readonly windowFloor: number;
  /** The size of the log and the space on its disk, where known. */
  readonly sizes: { readonly bytes?: number; readonly disk?: DiskSpace };
  /** False if history is limited by the store's settings or, for a writing store, by the log's defaults. */
  retainsAll(): boolean;
  /** Updates `floor`, which another process may have moved. */
  findFloor(): Promise<void>;
  /** @param selection default: whole batches */
  reader(pacer: Pacer, selection?: BatchSelection): BatchReader;
  /**
   * The offset of the last batch, archived or in memory, at or before `time`. It may be `floor - 1`.
   *
   * @throws `OffsetCompacted`
   */
  offsetAt(time: number, pacer: Pacer): Steps<number>;
  batchToUndo(offset: number, pacer: Pacer): Steps<BatchToUndo>;
  /** Like `batchToUndo`, but faster for many batches. */
  undoReader?(pacer: Pacer): (offset: number) => Steps<BatchToUndo>;
  /** The batches that may change a row; undefined if no index helps, so that all have to be read. */
  batchesOfRow(table: string, key: Key, range: SearchRange, pacer: Pacer): Steps<FoundBatches | undefined>;
  /** Like `batchesOfRow`, for all rows of some tables. */
  batchesOfTables(tables: readonly string[], range: OffsetRange, pacer: Pacer): Steps<FoundBatches | undefined>;
  /** Gives synchronous access to the archived events of a stream. Undefined unless `isSync`. */
  stream(name: string): ArchivedStream | undefined;
  /** Loads the events of a stream. @param onGrowth gets their size so far; may throw */
  scanStream(name: string, pacer: Pacer, onGrowth?: (bytes: number) => void): Steps<ScannedStream>;
  /** The offsets of the snapshots. */
  snapshots(pacer: Pacer): Steps<readonly number[]>;
  /** The bytes of a snapshot, with a verified checksum. @throws `OffsetInvalid`, `Damaged`, `FormatUnknown` */
  snapshot(offset: number, pacer: Pacer): Steps<Uint8Array>;
  /** Call before the state at an offset is read: finds out whether it has the tables of all projections. */
  inspectState(offset: number, pacer: Pacer): Steps<void>;
  /**
   * The discontinuities of a range that the store has not seen itself, and possibly others.
   *
   * @param tables the tables of interest; default: all
   */
  discontinuities(range: OffsetRange, pacer: Pacer, tables?: readonly string[]): Steps<readonly Discontinuity[]>;
  /** The schema of a batch; undefined if that is not known. */
  schemaAt(offset: number, pacer: Pacer): Steps<SchemaMapping | undefined>;
  /** How a batch has stored a table; undefined if that is not known. */
  storedForm(table: string, offset: number, pacer: Pacer): Steps<StoredForm | undefined>;
  /** Clears the archive's caches. Call when values were erased from the log. */
  forget(): void;
}

/** A batch whose changes of a projection's table may not continue from the rows of the state before it. */
export interface Discontinuity {
  readonly offset: number;
  readonly projection: string;
  readonly table: string;
  /** True if a forward replay is correct, as when both its writer and this store ignore the earlier rows. */
  readonly allowsForward: boolean;
  /** The paths of the affected fields, if the rows continue otherwise. */
  readonly fields?: readonly string[];
}

export function* offsetsIn({ from, to }: OffsetRange): Generator<number> {
  for (let offset = from; offset <= to; offset++) yield offset;
}

/** Extends a search result with a later range of unindexed batches, any of which may match. */
export function followedBy(found: FoundBatches, { from, to, limit = Infinity }: SearchRange): FoundBatches {
  const last = Math.min(to, from + limit - found.offsets.length - 1);
  return from > last ? found : { ...found, offsets: [...found.offsets, ...offsetsIn({ from, to: last })] };
}

/** The events of a stream in a batch. */
export function eventsIn(batch: AnyBatch, name: string): FoundEvent[] {
  const { offset, events } = batch;
  const found: FoundEvent[] = [];
  for (let indexInBatch = 0; indexInBatch < events.length; indexInBatch++) {
    const { stream, position } = events[indexInBatch]!;
    if (stream === name) found.push({ position: position!, offset, indexInBatch, batch });
  }
  return found;
}

/** How a stream gets its old events from a log that cannot be read synchronously. */
export interface StreamScan {
  /** What `Archive.scanStream` has found. */
  readonly found: ScannedStream | undefined;
  /** Called if a read needs events that `found` lacks; may throw. */
  readonly onMissing?: () => void;
}
