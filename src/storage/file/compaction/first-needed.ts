import { MemoirError } from '../../../platform/errors.js';
import type { ConsumerPosition, ReadableLog } from '../../../log/byte-log.js';
import { readSnapshotIfIntact, usableSnapshots } from '../backup/verify-contents.js';

/** The log keeps the batches after this many snapshots, in case one snapshot gets damaged. */
const SNAPSHOTS_NEEDED = 2;

/**
 * The oldest batch that a compaction must keep: for the newest intact snapshots, for consumers, or because it is among
 * the newest `keep`.
 *
 * @throws (rejects) `LogRefused` with the reason `SnapshotMissing`
 * @example
 * ```ts ignore it needs a log
 * await log.compact(await firstNeededBatch(log, await log.positions.load(), 1000));
 * ```
 */
export async function firstNeededBatch(
  log: ReadableLog,
  positions: readonly ConsumerPosition[],
  keep: number,
): Promise<number> {
  const snapshots: number[] = [];
  for (const offset of (await usableSnapshots(log)).toReversed()) {
    if ((await readSnapshotIfIntact(log, offset)) !== undefined) snapshots.push(offset);
    if (snapshots.length === SNAPSHOTS_NEEDED) break;
  }
  if (snapshots.length === 0) {
    const message = 'the log has no intact snapshot, so every batch is needed: call `saveSnapshot` of its store first';
    throw new MemoirError('LogRefused', message, { reason: 'SnapshotMissing' });
  }
  return Math.min(log.head - keep, ...snapshots, ...validPositions(log, positions).map(({ offset }) => offset)) + 1;
}

export function validPositions(log: ReadableLog, positions: readonly ConsumerPosition[]): readonly ConsumerPosition[] {
  return positions.filter(({ lineage, status }) => lineage === log.lineage && status !== 'invalid');
}
