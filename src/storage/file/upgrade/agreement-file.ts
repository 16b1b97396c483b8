import type { AgreementFile } from '../../../log/stored/node-log.js';
import { MemoirError } from '../../../platform/errors.js';
import { readCompletedBackup } from '../backup/backup-record.js';
import { readIfExists, removeIfExists } from '../files/atomic-write.js';
import { AGREEMENT } from '../files/file-names.js';
import type { Disk } from '../host/disk.js';

export function agreementFile(disk: Disk, dir: string): AgreementFile {
  return {
    read: () => readAgreement(disk, dir),
    remove: () => removeIfExists(disk, `${dir}/${AGREEMENT}`).then(() => disk.syncDir(dir)),
  };
}

/** Has `divergedAt` for the folder of a diverged node of memoir 0.13 or earlier, and for a backup of one. */
export async function readVerdict(disk: Disk, dir: string): Promise<{ readonly divergedAt?: number }> {
  // A file that cannot be read must not prevent a backup or a verification of the data.
  const found = await readAgreement(disk, dir)
    .then(async (own) => own ?? (await readCompletedBackup(disk, dir)))
    .catch(() => undefined);
  return found?.divergedAt === undefined ? {} : { divergedAt: found.divergedAt };
}

async function readAgreement(disk: Disk, dir: string): Promise<{ readonly divergedAt?: number } | undefined> {
  const file = `${dir}/${AGREEMENT}`;
  const bytes = await readIfExists(disk, file);
  try {
    return bytes && (JSON.parse(new TextDecoder().decode(bytes)) as object);
  } catch (cause) {
    throw new MemoirError('Damaged', `${file} is damaged: replace the node`, { file, cause });
  }
}
