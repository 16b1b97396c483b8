import { randomBytes } from 'node:crypto';
import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';

import { FILE_MODE, messageOf } from '../../core/facade.js';

/** Enough to open a log and to write for a while. A smaller write can succeed on a disk that is nearly full. */
const TRIAL_BYTES = 4 * 2 ** 20;

/** Writes and syncs a temporary file in a folder. Returns a sentence that names the disk if that fails. */
export async function diskProblem(dir: string): Promise<string | undefined> {
  try {
    await writeTrial(join(dir, `trial-${process.pid}.tmp`));
    return undefined;
  } catch (error) {
    return `The disk of ${dir} is full or cannot be written (${messageOf(error)}).`;
  }
}

async function writeTrial(path: string): Promise<void> {
  const file = await open(path, 'w', FILE_MODE);
  try {
    await rm(path); // first, so that a killed process leaves no large file
    await file.writeFile(randomBytes(TRIAL_BYTES)); // a file system could compress zeros
    await file.sync();
  } finally {
    await file.close();
  }
}
