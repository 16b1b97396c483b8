import { prepareShutdownMarker, type ShutdownMarker } from './shutdown-marker.js';
import { refusedError } from '../files/file-errors.js';
import type { Disk } from '../host/disk.js';
import {
  floorsIn,
  resetSnapshotName,
  resetSnapshotsIn,
  SHUTDOWN_MARKER,
  segmentsIn,
  snapshotName,
  snapshotsIn,
} from '../files/file-names.js';
import { commitTemporary, writeTemporary } from '../files/atomic-write.js';

// A reset replaces the content of a log with a snapshot, in three steps. First, the snapshot is written under a name
// that readers of the log ignore. Second, the shutdown marker is renamed into place, which commits the reset. Third,
// the old files are removed and the snapshot gets its final name. If the process dies before the second step, the next
// writer removes the snapshot; if it dies before the end of the third, the next writer completes it. Old and new
// segments never mix: the first new segment is created after the third step.

/**
 * Prepares a reset; returns the temporary name of the marker. A failure leaves the log unchanged. @throws `LogRefused`
 */
export async function prepareReset(
  disk: Disk,
  dir: string,
  marker: ShutdownMarker,
  snapshot: AsyncIterable<Uint8Array>,
): Promise<string> {
  const name = resetSnapshotName(marker.digest.toHex());
  try {
    const temporary = await writeTemporary(disk, dir, name, snapshot);
    const temporaryMarker = await prepareShutdownMarker(disk, dir, marker);
    await commitTemporary(disk, dir, temporary, name);
    return temporaryMarker;
  } catch (cause) {
    // If this fails too, the file takes up space until the log is next opened.
    await disk.remove(`${dir}/${name}`).catch(() => undefined);
    throw refusedError(`cannot reset the log in ${dir}, which is unchanged`, cause);
  }
}

/** Commits a prepared reset. After a failure, the outcome is unknown. */
export async function commitReset(disk: Disk, dir: string, temporary: string, marker: ShutdownMarker): Promise<void> {
  await commitTemporary(disk, dir, temporary, SHUTDOWN_MARKER);
  await finishReset(disk, dir, marker);
}

/**
 * Removes the files from before a reset, and those of resets that were not committed. Every writer calls this when it
 * opens the log, in case a reset was interrupted.
 */
export async function finishReset(disk: Disk, dir: string, marker: ShutdownMarker | undefined): Promise<void> {
  const names = await disk.list(dir);
  const resetSnapshots = resetSnapshotsIn(names);
  if (resetSnapshots.length === 0) return;
  const name = marker?.isReset === true ? resetSnapshotName(marker.digest.toHex()) : undefined;
  const isUnfinished = name !== undefined && resetSnapshots.includes(name);
  const obsolete = resetSnapshots.filter((one) => one !== name);
  // Newest first, so that a follower notices at once that its segment is gone.
  if (isUnfinished)
    for (const filesIn of [segmentsIn, snapshotsIn, floorsIn]) obsolete.push(...namesIn(filesIn(names)).reverse());
  for (const one of obsolete) await disk.remove(`${dir}/${one}`);
  await disk.syncDir(dir);
  if (!isUnfinished) return;
  await disk.rename(`${dir}/${name}`, `${dir}/${snapshotName(marker!.offset)}`);
  await disk.syncDir(dir);
}

type Named = readonly (readonly [offset: number, name: string])[];

/** The current files of a log, without those from before a reset. */
export interface LogFiles {
  readonly segments: Named;
  readonly snapshots: Named;
  /** The marker of the reset, if the log has no entries since. */
  readonly start: ShutdownMarker | undefined;
}

/** Selects the current files of a folder by its marker. */
export function logFilesOf(names: readonly string[], marker: ShutdownMarker | undefined): LogFiles {
  const segments = segmentsIn(names);
  const snapshots = snapshotsIn(names);
  if (marker?.isReset !== true) return { segments, snapshots, start: undefined };
  const name = resetSnapshotName(marker.digest.toHex());
  if (!names.includes(name)) return { segments, snapshots, start: marker };
  return { segments: [], snapshots: [[marker.offset, name]], start: marker };
}

function namesIn(found: Named): string[] {
  return found.map(([, name]) => name);
}
