import { ValueError } from '../../../codecs/bytes/value-error.js';
import { NEXT_BACKUP, NEXT_HISTORY, REPLACING_HISTORY, segmentsIn } from '../files/file-names.js';
import type { Disk } from '../host/disk.js';
import { isReplacing } from '../recovery/replacement-files.js';
import { readSegmentHeader, type SegmentHeader } from '../segments/segment-header.js';

/**
 * Identifies what a log contains, apart from new entries: it changes when the log is restored, or values are erased.
 * Undefined while the files are being replaced.
 */
export async function contentsId(disk: Disk, dir: string): Promise<string | undefined> {
  const names = await disk.list(dir);
  if (isReplacing(names) || [NEXT_BACKUP, NEXT_HISTORY, REPLACING_HISTORY].some((name) => names.includes(name)))
    return undefined;
  const header = await newestHeader(disk, dir, names);
  return header === undefined ? '' : `${header.lineage} ${header.erasure}`;
}

/** The folder to copy from: `dir`, or the subfolder with the new files while a backup is being replaced. */
export async function contentsFolder(disk: Disk, dir: string): Promise<string> {
  return (await disk.list(dir)).includes(NEXT_BACKUP) ? `${dir}/${NEXT_BACKUP}` : dir;
}

export async function newestHeader(
  disk: Disk,
  dir: string,
  names: readonly string[],
): Promise<SegmentHeader | undefined> {
  const newest = segmentsIn(names).at(-1);
  if (newest === undefined) return undefined;
  const file = await disk.open(`${dir}/${newest[1]}`, 'read');
  try {
    return await readSegmentHeader(file, await file.size());
  } catch (error) {
    // Treat a damaged header as absent. `verify` reports the damage.
    if (error instanceof ValueError) return undefined;
    throw error;
  } finally {
    await file.close();
  }
}
