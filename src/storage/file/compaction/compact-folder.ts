// - A compaction needs no free space: it reads the log as a follower does, and removes whole files.
// - It removes segments oldest first, and never the newest, so the log is valid after every step.
// - There is no reserve file for a full disk: each tenant would pay for one, and another process could take the freed
//   space.
import { checkFlag, checkOptions, MemoirError, show } from '../../../platform/errors.js';
import { removeManifest } from '../backup/backup-record.js';
import { removeAll } from '../backup/folders.js';
import { followFileLog } from '../file-log-follower.js';
import { cleanUpFolder } from '../files/atomic-write.js';
import { toMemoirError } from '../files/file-errors.js';
import { indexesIn, segmentsIn, snapshotsIn } from '../files/file-names.js';
import { filePositionStore } from '../files/file-position-store.js';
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
import { firstNeededBatch, validPositions } from './first-needed.js';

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
  const needed = await firstNeededBatch(log, positions, keep);
  const names = await disk.list(dir);
  const floor = segmentsIn(names).findLast(([base]) => base <= needed)?.[0] ?? log.floor;
  const indexes = indexesIn(names).filter(([base]) => base < floor);
  const snapshots = snapshotsIn(names).filter(([offset]) => offset < floor - 1);
  const unused = [...indexes, ...snapshots].map(([, name]) => name);
  // The manifest of a backup names the old files. On a full disk, it can be rewritten only once they are gone.
  await removeManifest(disk, dir).catch(ignoreNoSpace);
  await removeSegmentsBefore(disk, dir, floor);
  await removeAll(disk, dir, unused);
  await disk.syncDir(dir);
  await removeManifest(disk, dir);
  const lagging = validPositions(log, positions).filter(({ offset }) => offset < log.head - keep);
  return { floor, head: log.head, ...(lagging.length > 0 && { heldBy: lagging.map(({ name }) => name) }) };
}

function ignoreNoSpace(error: unknown): undefined {
  if (!isNoSpace(error)) throw error;
}
