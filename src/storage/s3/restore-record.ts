import { readIfExists, writeAtomically } from '../file/files/atomic-write.js';
import { RESTORE_RECORD } from '../file/files/file-names.js';
import type { Disk } from '../file/host/disk.js';
import { decodeJson, encodeJson } from './blobs.js';

/** Where a restored folder came from. */
export interface RestoreRecord {
  /** The id of the backup. */
  readonly backup: string;
  readonly generation: number;
  /** The head and the lineage of the folder, just after the restore. */
  readonly head: number;
  readonly lineage: string;
}

/** Lets the folder continue the backup that it came from. */
export async function markRestored(disk: Disk, dir: string, record: RestoreRecord): Promise<void> {
  await writeAtomically(disk, dir, RESTORE_RECORD, [encodeJson(record)]);
}

/** A damaged record matches no backup, so it needs no checksum. */
export async function readRestoreRecord(disk: Disk, dir: string): Promise<RestoreRecord | undefined> {
  const bytes = await readIfExists(disk, `${dir}/${RESTORE_RECORD}`);
  try {
    return bytes && decodeJson<RestoreRecord>(bytes);
  } catch {
    return undefined;
  }
}
