import { cpSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { DEFAULT_KEEP } from '../../../src/log/retention/retention-options.js';
import { FOR_TOOL } from '../../../src/store/full-settings.js';
import { goldenTables } from '../../compatibility/golden/generators/formats/history.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { root } from '../../support/repository/repository.js';
import { tables as ledgerTables } from '../../support/stores/ledger.js';

const counters = table(t.strict({ id: t.number, n: t.number }), { primaryKey: 'id' });

// Neither folder has event streams, or says that it retains everything.
describe.each([
  ['0.1', 'format-1/avro', goldenTables],
  ['0.2', 'ledger-9f0e254/rows', ledgerTables],
])('a folder of %s', (_, name, tables) => {
  /** Appends batches, and saves enough snapshots for old ones to be deleted. Returns the oldest that is left. */
  async function oldestAfter(batches: number, options: object = {}): Promise<number> {
    const dir = testFolder();
    cpSync(join(root, 'test/compatibility/golden', name), dir, { recursive: true });
    const log = fileLog({ dir, fsync: 'never', segmentBytes: 10_000, snapshotEvery: { batches: 50_000 } });
    await using store = await openStore({ tables: { ...tables, counters }, log, ...options });
    const count = () => store.transact((tx) => void tx.counters.put({ id: 0, n: tx.nextId('n') }));
    for (let done = 0; done < batches + 3000; done += 1000) {
      await Promise.all(Array.from({ length: 1000 }, count));
      if (done >= batches) await store.saveSnapshot();
    }
    // Obsolete files stay for a while, for slow copies, so a store that reopens the folder would find them again.
    return store.retainedFrom;
  }

  it('retains more batches than the memory without `retain`', async () => {
    expect(await oldestAfter(DEFAULT_KEEP.batches)).toBe(1);
  });

  it('is shortened by `retain`, but not by the `keep` of a tool', async () => {
    expect(await oldestAfter(0, { [FOR_TOOL]: true, keep: { batches: 5 } })).toBe(1);
    expect(await oldestAfter(0, { keep: { batches: 5 }, retain: { batches: 5 } })).toBeGreaterThan(1000);
  });
});
