import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Log } from '../../log/log.js';
import { heap } from '../../platform/runtime/heap.js';
import type { Retention } from '../../engine/history/retention.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import type { StateReconstruction } from '../state-reconstruction.js';

// V8's memory overhead in addition to the values, in bytes.
const INDEX_BYTES = 2000;
const ROW_BYTES = 60;

/** A sample of a table ends at this many slots, or at this many bytes of rows. */
const SAMPLE_SLOTS = 256;
const SAMPLE_BYTES = 2 ** 22;

/** Multiples of this ratio spread evenly over the slots, and match no cycle in the sizes of rows. */
const GOLDEN_RATIO = 0.6180339887498949;

/** The estimated memory of a store, in bytes. A row that is in the state and in a batch counts for both. */
export interface MemoryStats {
  /** The current rows, their indexes, and the heads of event streams. Large tables are estimated from a sample. */
  readonly stateBytes: number;
  /** The part of `stateBytes` for the name and last position of each event stream. `limits` does not count it. */
  readonly streamHeadBytes?: number;
  /** The batches, their stream index and old row versions in memory, including those that readers hold. */
  readonly windowBytes: number;
  /**
   * What else grows with the history, by use: `pastStates`, `loadedStreams`, `deciderStates`, `logIndexes`,
   * `checkpoints`, `transactionIds`, `undoStacks` and `metadata`, as far as the store has them.
   */
  readonly otherBytes?: Readonly<Record<string, number>>;
  /** The limit of the heap, or 80 % of the container's if that is lower. All stores of a process share it. */
  readonly limitBytes: number;
}

export interface EstimatedParts {
  readonly engine: Engine;
  readonly log: Log;
  readonly retention: Retention;
  readonly retained: RetainedLog;
  readonly metadata: { readonly headBytes: number };
}

export function memoryStats(parts: EstimatedParts): Required<MemoryStats> {
  let bytes = historyBytes(parts);
  for (const table of parts.engine.tables.values()) {
    bytes += ROW_BYTES * table.retainedVersions;
    for (const { history } of table.indexes) bytes += history.bytes;
  }
  return {
    stateBytes: stateBytesOf(parts),
    streamHeadBytes: parts.metadata.headBytes,
    windowBytes: bytes,
    otherBytes: parts.retained.usage.bytes(),
    limitBytes: heap.limit,
  };
}

export function totalBytes(stats: Required<MemoryStats>): number {
  return Object.values(stats.otherBytes).reduce((sum, bytes) => sum + bytes, stats.stateBytes + stats.windowBytes);
}

export function stateBytesOf({ engine, metadata }: EstimatedParts): number {
  return engineBytes(engine) + metadata.headBytes;
}

/** What a start loads into the heap. Loaded rows have a copy of each value that they share. */
export function loadedHeapBytes({ engine, metadata }: EstimatedParts): number {
  let bytes = metadata.headBytes;
  for (const table of engine.tables.values())
    bytes += sampledBytes(table, (row) => ROW_BYTES + table.rowSize.of(row) + heapCorrection(row));
  return bytes;
}

/**
 * The difference between a value's size in the heap and its size in `limits.bytes`. The contents of byte arrays are
 * outside the heap, like indexes. V8 stores a string with two bytes for each character unless all are in Latin-1.
 */
function heapCorrection(value: unknown): number {
  if (value instanceof Uint8Array) return -value.length;
  if (typeof value === 'string') return /[\u0100-\uffff]/.test(value) ? value.length : 0;
  if (typeof value !== 'object' || value === null) return 0;
  return Object.values(value).reduce((sum: number, one) => sum + heapCorrection(one), 0);
}

/** The memory of the cached past states. Rows that they share with the present count again. */
export function pastStateBytes({ tables, folds }: StateReconstruction): number {
  let { bytes } = folds;
  for (const table of tables.held) {
    // Old row versions are assumed to be as large as the current rows.
    const meanBytes = ROW_BYTES + rowBytes(table) / Math.max(1, table.rowCountAt(Infinity));
    bytes += tableBytes(table) + Math.round(meanBytes * table.retainedVersions);
  }
  for (const { own, weight } of tables.all) bytes += ROW_BYTES * (weight - own.rowCountAt(Infinity));
  return bytes;
}

function engineBytes({ tables }: Engine): number {
  return [...tables.values()].reduce((sum, table) => sum + tableBytes(table), 0);
}

/** The memory of the batches in memory, and of the older row versions that views hold. */
export function historyBytes({ log, retention }: EstimatedParts): number {
  return retention.versions.memoryFrom(Math.min(log.floor, retention.oldestInMemory + 1));
}

/** The memory of a table's current rows and indexes. */
export function tableBytes(table: TableState): number {
  const indexBytes = table.indexes.reduce((sum, { bytes }) => sum + INDEX_BYTES + bytes, 0);
  return table.bytes + indexBytes + rowBytes(table) + ROW_BYTES * table.rowCountAt(Infinity);
}

/** The size of a table's rows, as `limits.bytes` counts it. */
export function rowBytes(table: TableState): number {
  const { rowSize } = table;
  return rowSize.isMeasured ? rowSize.current : sampledBytes(table, rowSize.of);
}

/** Estimates the sum of `sizeOf` over a table's rows. */
function sampledBytes(table: TableState, sizeOf: (row: Row) => number): number {
  const { rows } = table;
  const isSmall = rows.length <= SAMPLE_SLOTS;
  let bytes = 0;
  let count = 0;
  for (let i = 0; i < Math.min(rows.length, SAMPLE_SLOTS) && bytes < SAMPLE_BYTES; i++) {
    const row = rows.at(isSmall ? i : Math.floor(((i * GOLDEN_RATIO) % 1) * rows.length));
    if (row === undefined) continue;
    bytes += sizeOf(row);
    count++;
  }
  return Math.round((bytes / Math.max(1, count)) * table.rowCountAt(Infinity));
}
