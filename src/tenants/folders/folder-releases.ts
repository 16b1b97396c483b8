import { join } from 'node:path';
import { readIfExists, writeAtomically } from '../../storage/file/files/atomic-write.js';
import { toMemoirError } from '../../storage/file/files/file-errors.js';
import { listIfExists, type Disk } from '../../storage/file/host/disk.js';
import { SerialQueue } from '../../platform/async/serial-queue.js';
import type { ReleaseRecords } from '../catalog.js';

/** Keeps each record in a file that is named by its number. Only the process with the lock of the root adds one. */
export function folderReleases(dir: string, disk: Disk): ReleaseRecords {
  const queue = new SerialQueue();
  return {
    async load(from) {
      try {
        const texts = new Map<number, string>();
        for (const name of await listIfExists(disk, dir)) {
          const isWanted = /^[1-9]\d*$/.test(name) && Number(name) >= from;
          const bytes = isWanted ? await readIfExists(disk, join(dir, name)) : undefined;
          if (bytes !== undefined) texts.set(Number(name), new TextDecoder().decode(bytes));
        }
        return texts;
      } catch (error) {
        throw toMemoirError(error, `cannot read the releases in ${dir}`);
      }
    },
    async add(number, text) {
      try {
        await disk.makeDir(dir);
        await queue.run(async () => {
          const isFree = (await readIfExists(disk, join(dir, String(number)))) === undefined;
          if (isFree) await writeAtomically(disk, dir, String(number), [Buffer.from(text)]);
        });
      } catch (error) {
        throw toMemoirError(error, `cannot record a release in ${dir}`);
      }
    },
  };
}
