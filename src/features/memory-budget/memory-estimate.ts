import type { Log } from '../../log/log.js';
import { heap } from '../../platform/runtime/heap.js';
import type { Retention } from '../../engine/history/retention.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';

// What V8 needs beside the values themselves, in bytes. `npm run bench -- stores` compares the estimate with the heap.
const INDEX_BYTES = 2000;
const ROW_BYTES = 60;

/** A sample of a table ends at this many slots, or at this many bytes of rows. */
const SAMPLE_SLOTS = 256;
const SAMPLE_BYTES = 2 ** 22;

/** Its multiples spread evenly over the slots, and match no cycle in the sizes of rows. */
const GOLDEN_RATIO = 0.6180339887498949;

/** The estimated memory of a store, in bytes. A row that is in the state and in a batch counts for both. */
export interface MemoryStats {
  /** The current rows and their indexes. Large tables are estimated from a sample. */
  readonly stateBytes: number;
  /** The batches and old row versions in memory, including those that readers hold. */
  readonly windowBytes: number;
  /** The limit of the heap, or 80 % of the container's if that is lower. All stores of a process share it. */
  readonly limitBytes: number;
}

export interface EstimatedParts {
  readonly engine: Engine;
  readonly log: Log;
  readonly retention: Retention;
}

export function memoryStats(parts: EstimatedParts): MemoryStats {
  let bytes = historyBytes(parts);
  for (const table of parts.engine.tables.values()) {
    bytes += ROW_BYTES * table.retainedVersions;
    for (const { history } of table.indexes) bytes += history.bytes;
  }
  return { stateBytes: stateBytesOf(parts), windowBytes: bytes, limitBytes: heap.limit };
}

export function stateBytesOf({ engine }: EstimatedParts): number {
  return [...engine.tables.values()].reduce((sum, table) => sum + tableBytes(table), 0);
}

/** The memory of the batches in memory, and of the older row versions that views hold. */
export function historyBytes({ log, retention }: EstimatedParts): number {
  return retention.versions.memoryFrom(Math.min(log.floor, retention.oldestInMemory + 1));
}

/** The same without what only readers hold. */
export function windowBytes({ retention }: EstimatedParts): number {
  return retention.versions.memoryFrom(retention.windowStart);
}

/** The memory of a table's current rows and indexes. */
export function tableBytes(table: TableState): number {
  const indexBytes = table.indexes.reduce((sum, { bytes }) => sum + INDEX_BYTES + bytes, 0);
  return table.bytes + indexBytes + rowBytes(table) + ROW_BYTES * table.rowCountAt(Infinity);
}

/** The size of a table's rows, as `limits.bytes` counts it. */
export function rowBytes(table: TableState): number {
  const { rows, rowSize } = table;
  if (rowSize.isMeasured) return rowSize.current;
  const isSmall = rows.length <= SAMPLE_SLOTS;
  let bytes = 0;
  let count = 0;
  for (let i = 0; i < Math.min(rows.length, SAMPLE_SLOTS) && bytes < SAMPLE_BYTES; i++) {
    const row = rows.at(isSmall ? i : Math.floor(((i * GOLDEN_RATIO) % 1) * rows.length));
    if (row === undefined) continue;
    bytes += rowSize.of(row);
    count++;
  }
  return Math.round((bytes / Math.max(1, count)) * table.rowCountAt(Infinity));
}
