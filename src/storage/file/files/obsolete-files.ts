import type { Disk } from '../host/disk.js';
import { removeIfExists } from './atomic-write.js';
import { segmentsIn, snapshotsIn } from './file-names.js';

/**
 * Files that are no longer needed stay for this long, in ms. A program that copies the folder file by file then finds
 * the files that it has listed.
 */
const GRACE_MS = 60_000;

/** Obsolete files are removed early if their size exceeds both this many bytes and this share of the other files. */
const SPACE_BYTES = 2 ** 19;
const SPACE_SHARE = 1 / 8;

interface LogFile {
  readonly bytes: number;
  /** The file is needed until there is a snapshot of this offset or a later one. */
  readonly neededUntil: number;
}

/**
 * Removes obsolete segments or snapshots, except those within their grace period. That period is computed from the
 * timestamps of the snapshot files, so it survives a restart.
 *
 * @param obsolete names, oldest first
 * @returns the names of the removed files
 */
export async function removeObsolete(disk: Disk, dir: string, obsolete: readonly string[]): Promise<readonly string[]> {
  if (obsolete.length === 0) return [];
  const { files, snapshots } = await filesOf(disk, dir);
  const bytesOf = (names: Iterable<string>): number =>
    [...names].reduce((sum, name) => sum + (files.get(name)?.bytes ?? 0), 0);
  let left = bytesOf(obsolete);
  const space = Math.max(SPACE_BYTES, (bytesOf(files.keys()) - left) * SPACE_SHARE);
  const now = Math.max(...snapshots.map(({ changedAt }) => changedAt));
  const removed: string[] = [];
  for (const name of obsolete) {
    const file = files.get(name);
    const successor = file && snapshots.find(({ offset }) => offset >= file.neededUntil);
    if (successor !== undefined && now - successor.changedAt < GRACE_MS && left <= space) break;
    // Removes and syncs one file at a time: if the disk persisted a later removal but not an earlier one, the log would
    // have a gap.
    await removeIfExists(disk, `${dir}/${name}`);
    await disk.syncDir(dir);
    removed.push(name);
    left -= file?.bytes ?? 0;
  }
  return removed;
}

/** The segments and snapshots of a folder, and the times of the snapshots, oldest first. */
async function filesOf(disk: Disk, dir: string) {
  const names = await disk.list(dir);
  const files = new Map<string, LogFile>();
  const snapshots: { readonly offset: number; readonly changedAt: number }[] = [];
  const identityOf = (name: string) => disk.identity?.(`${dir}/${name}`).catch(() => undefined);
  for (const [offset, name] of snapshotsIn(names)) {
    const { bytes = 0, changedAt = 0 } = (await identityOf(name)) ?? {};
    files.set(name, { bytes, neededUntil: offset + 1 });
    snapshots.push({ offset, changedAt });
  }
  const segments = segmentsIn(names);
  for (const [i, [, name]] of segments.entries()) {
    const { bytes = 0 } = (await identityOf(name)) ?? {};
    files.set(name, { bytes, neededUntil: (segments[i + 1]?.[0] ?? Infinity) - 1 });
  }
  return { files, snapshots };
}
