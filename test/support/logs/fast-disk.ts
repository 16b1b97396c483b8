import type { Disk } from '../../../src/entries/log-file.js';
import { nodeDisk } from '../../../src/log/file/host/node-disk.js';

const start = Date.now();

/** A disk whose clock runs a minute per millisecond, so that files which are no longer needed are removed at once. */
export const fastDisk: Disk = {
  ...nodeDisk,
  async identity(path) {
    const file = await nodeDisk.identity!(path);
    return { ...file, changedAt: start + (file.changedAt - start) * 60_000 };
  },
};
