import type { KeyInterval } from '../../codecs/keys/key-range.js';
import { HistoryCursor } from './cursors/history-cursor.js';
import type { ScanOutput, VersionedCursor } from './cursors/versioned-cursor.js';
import { VersionedTreeCursor } from './cursors/versioned-tree-cursor.js';
import { seekTarget } from './removed-entries/history-partition.js';
import type { TableIndex } from './table-index.js';

/** Receives the slots that cursors write. Nothing reads them. */
const slots = new Int32Array(128);

/**
 * The number of entries in an interval that a version sees. It reads no rows, but if the index has changed since the
 * version, it checks the lifetime of each entry.
 */
export function countEntries(index: TableIndex, interval: KeyInterval, version: number): number {
  if (index.changedAt <= version) return index.tree.countBetween(interval.low, interval.high);
  let count = countVisible(new VersionedTreeCursor(index, version, false, interval));
  const low = seekTarget(interval.low);
  const high = seekTarget(interval.high);
  for (const partition of index.history.partitionsAt(version))
    count += countVisible(new HistoryCursor(partition, version, false, low, high));
  return count;
}

function countVisible(cursor: VersionedCursor): number {
  const output: ScanOutput = { rows: [], slots, keys: undefined };
  let count = 0;
  while (!cursor.ended) count += cursor.take(undefined, output, 0, slots.length);
  return count;
}
