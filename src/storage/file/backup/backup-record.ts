import { crc32c } from '../../../codecs/bytes/crc32c.js';
import { MemoirError } from '../../../platform/errors.js';
import { readIfExists, writeAtomically } from '../files/atomic-write.js';
import { BACKUP_RECORD } from '../files/file-names.js';
import type { Disk } from '../host/disk.js';
import { manifestOf, type BackupManifest } from './backup-manifest.js';

/** The state of a backup's source when the last copy began. Only a folder with this record can be updated. */
export interface BackupRecord {
  readonly lineage: string;
  /** A number that grows with each erasure. */
  readonly erasure: number;
  readonly head: number;
  /** Present for the data of a diverged node of memoir 0.13 or earlier: the first entry that differs. */
  readonly divergedAt?: number;
  /** Absent if the backup was opened for writing or repaired since its last update. */
  readonly manifest?: BackupManifest | undefined;
}

export async function writeBackupRecord(disk: Disk, dir: string, source: BackupRecord): Promise<void> {
  const { lineage, erasure, head, divergedAt, manifest } = source;
  const text = JSON.stringify({ lineage, erasure, head, divergedAt, manifest });
  await writeAtomically(disk, dir, BACKUP_RECORD, [new TextEncoder().encode(`${text}\n${checksum(text)}\n`)]);
}

/** @throws (rejects) `Damaged` */
export async function readBackupRecord(disk: Disk, dir: string): Promise<BackupRecord | undefined> {
  const file = `${dir}/${BACKUP_RECORD}`;
  const bytes = await readIfExists(disk, file);
  if (bytes === undefined) return undefined;
  const [text = '', crc] = new TextDecoder().decode(bytes).split('\n');
  if (crc === checksum(text)) return JSON.parse(text) as BackupRecord;
  throw new MemoirError('Damaged', `${file} is damaged: back up to a new folder`, { file, byte: 0 });
}

/** Marks a backup as complete by writing its manifest. @param written the record that it has now */
export async function completeBackup(
  disk: Disk,
  dir: string,
  source: BackupRecord,
  written?: BackupRecord,
): Promise<void> {
  const manifest = await manifestOf(disk, dir, source.head);
  if (JSON.stringify(manifest) !== JSON.stringify(written?.manifest))
    await writeBackupRecord(disk, dir, { ...source, manifest });
}

/** Reads the backup record if it has a manifest. Ignores a damaged record, since the data may still be intact. */
export async function readCompletedBackup(disk: Disk, dir: string): Promise<BackupRecord | undefined> {
  try {
    const record = await readBackupRecord(disk, dir);
    return record?.manifest === undefined ? undefined : record;
  } catch (error) {
    if (error instanceof MemoirError && error.code === 'Damaged') return undefined;
    throw error;
  }
}

/** Call before changing a folder's files, unless the change is a backup update. */
export async function removeManifest(disk: Disk, dir: string): Promise<void> {
  const record = await readCompletedBackup(disk, dir);
  if (record !== undefined) await writeBackupRecord(disk, dir, { ...record, manifest: undefined });
}

function checksum(text: string): string {
  return String(crc32c(new TextEncoder().encode(text)));
}
