/**
 * Writes transactions to a store until the process is killed: `node store-writer DIR SEED [sync]`. Prints the number of
 * each transaction once it is acknowledged. Up to 12 are pending at a time, unless transactions are synchronous.
 */
import { writeSync } from 'node:fs';

import { openStore } from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { crashTables, submit } from './crash-workload.js';
import { TestRandom } from '../random/test-random.js';

const [dir, seed, kind] = process.argv.slice(2) as [string, string, string | undefined];
const options = { tables: crashTables, log: fileLog({ dir, segmentBytes: 20_000, snapshotEvery: { batches: 40 } }) };
const store = await (kind === 'sync' ? openStore({ ...options, sync: true }) : openStore(options));
const random = new TestRandom(Number(seed));
writeSync(1, `open ${store.head}\n`);
for (let n = store.head + 1; ;) {
  const group = Array.from({ length: 1 + random.below(12) }, () => n++);
  await Promise.all(
    group.map(async (number) => {
      await submit(store, number);
      writeSync(1, `${number}\n`);
    }),
  );
}
