import * as t from 'io-ts';
import { expect, it, vi } from 'vitest';

import { openStore, table, valueProjection } from '../../../src/entries/index.js';
import { sharedLog } from '../../../src/entries/log-shared.js';
import { BlockMedium } from '../../support/logs/memory-block-store.js';

const tables = { items: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };

const writes = (version: number) =>
  valueProjection({
    name: 'writes',
    version,
    from: 'log',
    sources: tables,
    value: t.number,
    initial: 0,
    on: { changes: { items: (sum: number) => sum + version } },
  });

it('aborts a rebuild that finds its batches removed by a restore that has not ended', async () => {
  const blocks = new BlockMedium().open();
  const log = sharedLog(() => Promise.resolve(blocks), { name: 'log' });
  await using store = await openStore({ tables, projections: [writes(1)], log, keep: { batches: 2 }, retain: 'all' });
  for (let id = 0; id < 9; id++) await store.transact((tx) => tx.items.put({ id }));
  const snapshot = await store.snapshot().toBytes();

  // The rebuild begins to read, then the restore removes the blocks, and it ends only after that read has failed.
  const [read, truncate] = [blocks.read.bind(blocks), blocks.truncate.bind(blocks)];
  let stage: 'reading' | 'removed' | 'failed' | undefined;
  const reached = (wanted: typeof stage) => vi.waitUntil(() => stage === wanted, { interval: 1, timeout: 20_000 });
  vi.spyOn(blocks, 'read').mockImplementationOnce(async function* (...range) {
    stage = 'reading';
    await reached('removed');
    try {
      yield* read(...range);
    } finally {
      stage = 'failed';
    }
  });
  vi.spyOn(blocks, 'truncate').mockImplementationOnce(async (before) => {
    await truncate(before);
    stage = 'removed';
    await reached('failed');
    await new Promise((resolve) => setTimeout(resolve, 50));
  });
  const rebuilt = store.rebuild(writes(2)).catch((error: unknown) => error);
  await reached('reading');
  await store.restore(snapshot);
  expect(await rebuilt).toMatchObject({ code: 'WaitAborted' });
  expect(store.now().writes.get('value')?.value).toBe(9);
});
