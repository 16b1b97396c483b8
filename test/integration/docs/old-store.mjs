// Replaces `openStore` and `fileLog` in the manual's programs, so that each store behaves as it does when its log is
// long.
import { createHash } from 'node:crypto';
import { resolve } from 'node:path';

import * as memoir from 'memoir';
import * as files from 'memoir/log/file';
import { postgresLog } from 'memoir/log/postgres';

export * from 'memoir';
export * from 'memoir/log/file';

const { POSTGRES_URL } = process.env;
const READS = ['asOf', 'batch', 'batchOf', 'diff', 'history', 'firstWhere'];
const OPTIONS_OF_READERS = ['tables', 'events', 'projections', 'migrate', 'environment', 'log', 'keep', 'retain'];

export function fileLog(options) {
  if (POSTGRES_URL === undefined) return files.fileLog(options);
  const name = createHash('sha256').update(resolve(options.dir)).digest('hex').slice(0, 16);
  return postgresLog({ connectionString: POSTGRES_URL, name, ...(options.codec && { codec: options.codec }) });
}

/** Opens a store with a window of one batch. Another store, which has just started, answers its reads of the past. */
export async function openStore(given) {
  const options = { retain: given.keep ?? 'all', ...given, keep: { batches: 1 } };
  const store = await memoir.openStore(options);
  const ofReader = Object.fromEntries(Object.entries(options).filter(([name]) => OPTIONS_OF_READERS.includes(name)));
  for (const name of READS)
    store[name] = async (...args) => {
      if ('saveSnapshot' in store) await store.saveSnapshot();
      await using restarted = await memoir.openStore({ ...ofReader, readOnly: true });
      return await restarted[name](...args);
    };
  return store;
}
