import type { Disk } from '../../../src/entries/log-file.js';
import { systemDisk } from '../../../src/storage/file/host/node-host.js';

const disk = systemDisk();

const start = Date.now();

/** A disk whose clock runs a minute per millisecond, so that files which are no longer needed are removed at once. */
export const fastDisk: Disk = {
  ...disk,
  async identity(path) {
    const file = await disk.identity!(path);
    return { ...file, changedAt: start + (file.changedAt - start) * 60_000 };
  },
};
