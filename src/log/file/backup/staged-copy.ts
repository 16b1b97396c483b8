import { dirname, join } from 'node:path';

import { MemoirError } from '../../../platform/errors.js';
import { temporaryName, writeAtomically } from '../files/atomic-write.js';
import { listIfExists, type Disk } from '../host/disk.js';
import type { Host } from '../host/host.js';
import {
  commitReplacement,
  ERASED,
  isUnfinishedReplacement,
  replacementFolder,
} from '../recovery/replacement-files.js';

/** A copy of a log that appears in its target only once it is complete. */
export interface StagedCopy {
  /** Where the copy is until then. */
  readonly dir: string;
  /** @throws (rejects) `LogNotEmpty` if the target has files */
  create(): Promise<void>;
  /** Fails if the target has got files meanwhile. */
  publish(): Promise<void>;
}

/**
 * A new target is a folder beside it, which is renamed. An existing one stays, and gets the files: it may be a mount
 * point, a link or the working folder, and its owner and permissions protect the data.
 */
export function stagedCopy(host: Host, to: string): StagedCopy {
  const { disk } = host;
  const token = host.token();
  const exists = disk.exists?.(to) === true;
  // `join` removes a slash at the end.
  const dir = exists ? join(replacementFolder(to, token)) : temporaryName(join(to, '.'));
  return {
    dir,
    async create() {
      await checkEmpty(disk, to);
      await disk.makeDir(dir);
    },
    async publish() {
      if (exists) {
        await checkEmpty(disk, to);
        // There are no old files to set aside.
        await writeAtomically(disk, dir, ERASED, []);
        await commitReplacement(disk, to, token);
      } else {
        await disk.rename(dir, to);
        await disk.syncDir(dirname(dir));
      }
    },
  };
}

/** What an interrupted copy has left does not count: the next one removes it. */
async function checkEmpty(disk: Disk, dir: string): Promise<void> {
  if (!(await listIfExists(disk, dir)).every(isUnfinishedReplacement))
    throw new MemoirError('LogNotEmpty', `${dir} is not empty: give a folder that does not exist`, { file: dir });
}
