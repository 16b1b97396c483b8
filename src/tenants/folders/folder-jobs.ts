import { join } from 'node:path';
import { readIfExists, writeAtomically } from '../../storage/file/files/atomic-write.js';
import { toMemoirError } from '../../storage/file/files/file-errors.js';
import type { Disk } from '../../storage/file/host/disk.js';
import type { JobRecords } from '../fleet/fleet-types.js';
import { toFileName } from './folder-names.js';

/** Keeps the progress of each job in a file. */
export function folderJobs(dir: string, disk: Disk): JobRecords {
  return {
    async load(job) {
      try {
        const bytes = await readIfExists(disk, join(dir, toFileName(job)));
        return bytes && new TextDecoder().decode(bytes);
      } catch (error) {
        throw toMemoirError(error, `cannot read the progress of a job in ${dir}`);
      }
    },
    async save(job, text) {
      try {
        await disk.makeDir(dir);
        await writeAtomically(disk, dir, toFileName(job), [Buffer.from(text)]);
      } catch (error) {
        throw toMemoirError(error, `cannot save the progress of a job in ${dir}`);
      }
    },
  };
}
