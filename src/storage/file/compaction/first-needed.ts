import { MemoirError } from '../../../platform/errors.js';
import type { ConsumerPosition, ReadableLog } from '../../../log/byte-log.js';
import { oldestRetained } from '../../../log/position.js';
import { firstIntact, SNAPSHOTS_KEPT } from '../../../log/retention/kept-snapshots.js';
import { readSnapshotIfIntact, usableSnapshots } from '../backup/verify-contents.js';

/**
 * The oldest batch that a compaction must keep: for the newest intact snapshots, for consumers, or because it is among
 * the newest `keep`.
 *
 * @throws (rejects) `SnapshotMissing`
 * @example
 * ```ts ignore it needs a log
 * await log.compact(await firstNeededBatch(log, await log.positions.load(), 1000));
 * ```
 */
export async function firstNeededBatch(
  log: ReadableLog,
  positions: readonly ConsumerPosition[],
  keep: number,
  isIntact = snapshotChecker(log),
): Promise<number> {
  const snapshots = await firstIntact((await usableSnapshots(log)).toReversed(), SNAPSHOTS_KEPT, isIntact);
  if (snapshots.length === 0) {
    const message = 'the log has no intact snapshot, so every batch is needed: call `saveSnapshot` of its store first';
    throw new MemoirError('SnapshotMissing', message, { reason: 'SnapshotMissing' });
  }
  const unwanted = Math.max(log.head - keep, oldestRetained(log) - 1);
  return Math.min(unwanted, ...snapshots, ...validPositions(log, positions).map(({ offset }) => offset)) + 1;
}

/** Returns a function that tells whether a snapshot is intact, and reads each one only once. */
export function snapshotChecker(log: ReadableLog): (offset: number) => Promise<boolean> {
  const known = new Map<number, Promise<boolean>>();
  const check = async (offset: number): Promise<boolean> => (await readSnapshotIfIntact(log, offset)) !== undefined;
  return (offset) => known.getOrInsertComputed(offset, check);
}

/** The names of the consumers that need more than the newest `keep` batches. */
export function laggingConsumers(log: ReadableLog, positions: readonly ConsumerPosition[], keep: number): string[] {
  return validPositions(log, positions).flatMap(({ name, offset }) => (offset < log.head - keep ? name : []));
}

function validPositions(log: ReadableLog, positions: readonly ConsumerPosition[]): readonly ConsumerPosition[] {
  return positions.filter(({ lineage, status }) => lineage === log.lineage && status !== 'invalid');
}
