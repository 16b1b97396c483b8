// - A compaction needs no free space: it reads the log as a follower does, and removes whole files.
// - It removes segments oldest first, and never the newest, so the log is valid after every step.
// - There is no reserve file for a full disk: each tenant would pay for one, and another process could take the freed
//   space.
import { checkFlag, checkOptions, MemoirError, show } from '../../../platform/errors.js';
import { neededSnapshots, surplusSnapshots, type SizedSnapshot } from '../../../log/retention/kept-snapshots.js';
import { removeManifest } from '../backup/backup-record.js';
import { removeAll } from '../backup/folders.js';
import { followFileLog, type FileFollower } from '../file-log-follower.js';
import { cleanUpFolder } from '../files/atomic-write.js';
import { toMemoirError } from '../files/file-errors.js';
import { indexesIn, segmentsIn, snapshotName } from '../files/file-names.js';
import { filePositionStore } from '../files/file-position-store.js';
import type { Disk } from '../host/disk.js';
import type { Host } from '../host/host.js';
import { fencedDisk } from '../lock/fenced-disk.js';
import { diskWithoutWriter } from '../lock/without-writer.js';
import { acquireWriterLock } from '../lock/writer-lock.js';
import { removeSegmentsBefore } from '../node/cut-segment.js';
import { refuseNodeFolder } from '../node/node-mark.js';
import { finishReset } from '../recovery/log-reset.js';
import { finishReplacement } from '../recovery/replacement-files.js';
import { readShutdownMarker } from '../recovery/shutdown-marker.js';
import { isNoSpace } from '../segments/segment-file.js';
import { FileSnapshotStore } from '../snapshots/file-snapshot-store.js';
import { firstNeededBatch, laggingConsumers, snapshotChecker } from './first-needed.js';
import { writeFloor } from './floor-file.js';

/** Options of `FileLogPlan.compact`. */
export interface CompactOptions {
  /** The number of newest batches that must stay. */
  readonly keep: number;
  /** Also deletes what named consumers have not read. They then fail, or load their copy again. Default: false. */
  readonly ignoreConsumers?: boolean | undefined;
}

/** The batches that a log has after a compaction. */
export interface CompactedLog {
  readonly floor: number;
  readonly head: number;
  /** The named consumers that still need more batches than `keep`, if any. */
  readonly heldBy?: readonly string[];
}

/** Implements `FileLogPlan.compact`. */
export async function compactFolder(host: Host, dir: string, options: CompactOptions): Promise<CompactedLog> {
  checkOptions('compact', options, ['keep', 'ignoreConsumers']);
  checkFlag('ignoreConsumers', options.ignoreConsumers);
  const { keep } = options;
  if (!Number.isInteger(keep) || keep < 0)
    throw new MemoirError('OptionInvalid', `keep must be a whole number from 0, got ${show(keep)}`, { path: 'keep' });
  try {
    await refuseNodeFolder(host.disk, dir);
    const lock = await acquireWriterLock(host, dir).catch(ignoreNoSpace);
    try {
      const disk = lock === undefined ? await diskWithoutWriter(host, dir) : fencedDisk(host.disk, lock);
      return await removeOldFiles({ ...host, disk }, dir, options);
    } finally {
      await lock?.release();
    }
  } catch (error) {
    throw toMemoirError(error, `cannot compact the log in ${dir}`);
  }
}

async function removeOldFiles(
  host: Host,
  dir: string,
  { keep, ignoreConsumers = false }: CompactOptions,
): Promise<CompactedLog> {
  const { disk } = host;
  // Sync the folder first: a killed writer may not have synced the directory entries of the files that we keep.
  await disk.syncDir(dir);
  await finishReplacement(disk, dir);
  await cleanUpFolder(disk, dir);
  await finishReset(disk, dir, await readShutdownMarker(disk, dir));
  const positions = ignoreConsumers ? [] : await filePositionStore(disk, dir).load();
  // The follower keeps no file open between reads, so it need not be closed.
  const log = await followFileLog(host, dir);
  const isIntact = snapshotChecker(log);
  const needed = await firstNeededBatch(log, positions, keep, isIntact);
  const names = await disk.list(dir);
  const firstStored = segmentsIn(names).findLast(([base]) => base <= needed)?.[0] ?? log.floor;
  const indexes = indexesIn(names).filter(([base]) => base < firstStored);
  const snapshots = await unneededSnapshots(disk, dir, log, Math.max(needed, log.floor), isIntact);
  // The manifest of a backup names the old files. On a full disk, it can be rewritten only once they are gone.
  await removeManifest(disk, dir).catch(ignoreNoSpace);
  await removeSegmentsBefore(disk, dir, firstStored);
  await removeAll(disk, dir, [...indexes.map(([, name]) => name), ...snapshots.map(snapshotName)]);
  await disk.syncDir(dir);
  await removeManifest(disk, dir);
  let floor = Math.max(firstStored, log.compactedBefore);
  if (needed > floor) {
    // A snapshot is saved only after its batches are synced, so the deleted ones are.
    const { lineage } = log.segments.findLast(({ base }) => base < needed)!.header;
    await writeFloor(disk, dir, needed, lineage).then(() => (floor = needed), ignoreNoSpace);
  }
  const heldBy = laggingConsumers(log, positions, keep);
  return { floor, head: log.head, ...(heldBy.length > 0 && { heldBy }) };
}

/** The snapshots that a store would delete if its oldest retained batch were `floor`. */
async function unneededSnapshots(
  disk: Disk,
  dir: string,
  log: FileFollower,
  floor: number,
  isIntact: (offset: number) => Promise<boolean>,
): Promise<readonly number[]> {
  const shelf = new FileSnapshotStore(disk, dir, () => Promise.resolve());
  const offsets = await shelf.list();
  const needed = await neededSnapshots(offsets, [floor, Math.max(floor, log.compactedBefore)], isIntact);
  const snapshots: SizedSnapshot[] = [];
  for (const offset of offsets.toReversed()) snapshots.push({ offset, bytes: await shelf.sizeOf(offset) });
  const bytesFrom = (offset: number) => log.segments.reduce((sum, segment) => sum + segment.bytesFrom(offset), 0);
  return surplusSnapshots(snapshots, needed, { start: floor - 1, bytesFrom });
}

function ignoreNoSpace(error: unknown): undefined {
  if (!isNoSpace(error)) throw error;
}
