import { crc32c } from '../../../codecs/bytes/crc32c.js';
import { MemoirError } from '../../../platform/errors.js';
import { readIfExists, writeAtomically } from '../files/atomic-write.js';
import { BACKUP_RECORD } from '../files/file-names.js';
import type { Disk } from '../host/disk.js';

/** What a backup knows of its source, as that was when the last copy began. Only a folder with it can be updated. */
export interface BackupRecord {
  readonly lineage: string;
  /** A number that grows with each erasure. */
  readonly erasure: number;
  readonly head: number;
}

export async function writeBackupRecord(disk: Disk, dir: string, source: BackupRecord): Promise<void> {
  const { lineage, erasure, head } = source;
  const text = JSON.stringify({ lineage, erasure, head });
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

function checksum(text: string): string {
  return String(crc32c(new TextEncoder().encode(text)));
}
