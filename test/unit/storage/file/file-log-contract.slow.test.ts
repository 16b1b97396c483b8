import { join } from 'node:path';

import { fileLog } from 'memoir/log/file';

import { testFolder } from '../../../support/folders/temporary-folders.js';
import { testByteLog } from '../../../support/logs/byte-log-contract.js';
import { SimulatedDisk } from '../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../support/logs/simulated-host.js';

for (const fsync of ['always', 'never', { everyMs: 1 }] as const) {
  testByteLog(`a file log with fsync ${JSON.stringify(fsync)}`, {
    secondWriter: 'lock',
    create: () => {
      const dir = testFolder();
      return Promise.resolve({ open: () => fileLog({ dir: join(dir, 'a/b'), fsync, segmentBytes: 900 }).open() });
    },
  });
}

for (const fsync of ['always', { everyMs: 1 }] as const) {
  testByteLog(`a file log on a simulated disk, with fsync ${JSON.stringify(fsync)}`, {
    secondWriter: 'lock',
    create: () => {
      const disk = new SimulatedDisk();
      const host = new SimulatedHost();
      return Promise.resolve({
        open: () => host.plan(disk, { fsync }).open(),
        ...(fsync !== 'always' && {
          async failSync() {
            disk.faults = (_, name) => (name === 'sync' ? 'EIO' : undefined);
            host.fireTimers();
            await new Promise((resolve) => setTimeout(resolve));
            disk.faults = () => undefined;
          },
        }),
      });
    },
  });
}
