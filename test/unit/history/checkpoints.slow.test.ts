import { afterEach, describe, expect, it, vi } from 'vitest';

import { avro } from '../../../src/entries/avro.js';
import { openStore, readSnapshot, table, type HistoryOptions } from '../../../src/entries/index.js';
import { idle } from '../../support/async/background-work.js';
import { batchesRead, fill, filled, Item, numbers, open, wanted } from '../../support/stores/history-window.js';
import { MemoryMedium } from '../../support/logs/memory-byte-log.js';
import { pauseBetweenSlices, pausedTasks, runNextSlices } from '../../support/async/time-slices.js';

afterEach(() => void vi.restoreAllMocks());

describe('the history option', () => {
  it.each<[unknown, string]>([
    [null, 'history'],
    [5, 'history'],
    [{ batch: 5 }, 'history.batch'],
    [{ batches: -1 }, 'history.batches'],
    [{ batches: 1.5 }, 'history.batches'],
    [{ batches: NaN }, 'history.batches'],
    [{ checkpointEvery: 0 }, 'history.checkpointEvery'],
    [{ checkpointEvery: '10' }, 'history.checkpointEvery'],
  ])('rejects %j', (history, path) => {
    expect(() => open(history as HistoryOptions)).toThrow(expect.objectContaining({ code: 'DefinitionInvalid', path }));
  });

  it('removes old row versions, but every state can still be read', async () => {
    const store = await filled({ batches: 20, checkpointEvery: 25 });
    const unlimited = open({});
    fill(unlimited, 100);
    expect([store.stats().tables.items.past, unlimited.stats().tables.items.past]).toEqual([20, 90]);
    expect(store.stats().history).toMatchObject({ from: 80, checkpoints: 3, made: 0 });
    expect(unlimited.stats().history).toEqual({ from: 0, checkpoints: 0, checkpointBytes: 0, made: 0 });
    for (let offset = 0; offset <= 100; offset++) expect(numbers(store.asOf(offset))).toEqual(wanted(offset));
    expect(store.stats().history.made).toBe(2);
    store.check();
  });

  it('ends its work in the background when the store is closed before its indexes are complete', async () => {
    const snapshot = await readSnapshot(await (await filled({})).snapshot().toBytes());
    pauseBetweenSlices();
    const store = open({ batches: 1, checkpointEvery: 2 }, { snapshot });
    fill(store, 4);
    await runNextSlices();
    store.close();
    for (let i = 0; i < 20; i++) await runNextSlices();
    expect(pausedTasks()).toBe(0);
  });

  it('keeps row versions until the checkpoint that replaces them is complete', async () => {
    pauseBetweenSlices();
    const store = open({ batches: 5, checkpointEvery: 10 });
    fill(store, 50);
    expect(store.stats().history).toMatchObject({ from: 10, checkpoints: 0 });
    expect(store.holders()).toEqual([]);
    for (let i = 0; i < 3; i++) await runNextSlices();
    const { from, checkpoints } = store.stats().history;
    expect(from).toBe(10 * checkpoints + 10);
    for (let i = 0; i < 40; i++) await runNextSlices();
    expect(store.stats().history).toMatchObject({ from: 45, checkpoints: 4 });
    expect(store.holders()).toEqual([]);
  });

  it('removes old row versions in idle time after a burst of writes', async () => {
    const store = open({ batches: 5, checkpointEvery: 10_000 });
    fill(store, 25_000);
    expect(store.stats().tables.items.past).toBeGreaterThan(10_000);
    await idle();
    expect(store.stats().tables.items.past).toBe(5);
    expect(store.stats().history).toMatchObject({ from: 24_995, checkpoints: 2 });
    expect([10_000, 10_001, 4000, 24_000].map((offset) => numbers(store.asOf(offset)).at(-1))).toEqual([
      10_000, 10_001, 4000, 24_000,
    ]);
  });

  it('writes a checkpoint of a large store only once per as many batches as it has rows', async () => {
    const store = open({ batches: 5 });
    store.transact((tx) => {
      for (let i = 0; i < 12_000; i++) tx.counts.put({ id: `c${i}`, n: 0n });
    });
    fill(store, 33_000);
    await expect.poll(() => store.stats().history.from).toBe(32_996);
    // The first checkpoint was due before there were rows.
    expect(store.stats().history).toMatchObject({ checkpoints: 2 });
    expect(batchesRead(() => store.asOf(10_001))).toBe(1);
    expect(batchesRead(() => store.asOf(22_011))).toBe(1);
  });

  it('replays all batches up to a state if there are no checkpoints', async () => {
    const store = await filled({ batches: 0, checkpointEvery: Infinity });
    expect(store.stats().history).toMatchObject({ from: 100, checkpoints: 0 });
    expect(store.stats().tables.items.past).toBe(0);
    expect(batchesRead(() => store.asOf(40))).toBe(40);
    expect(numbers(store.asOf(40))).toEqual(wanted(40));
  });

  it('keeps the row versions of open views', async () => {
    const store = open({ batches: 5, checkpointEvery: 10 });
    fill(store, 7);
    const view = store.asOf(7, { label: 'mine' });
    fill(store, 60);
    await idle();
    expect([store.stats().history.from, numbers(view)]).toEqual([7, wanted(7)]);
    expect(store.holders()).toMatchObject([{ label: 'mine', offset: 7 }]);
    view.close();
    fill(store, 1);
    await idle();
    fill(store, 1);
    expect(store.stats().history.from).toBe(64);
  });

  it('cancels a checkpoint if retention removes its batches', async () => {
    pauseBetweenSlices();
    const onError = vi.fn<(error: unknown) => void>();
    const store = open({ batches: 5, checkpointEvery: 10 }, { keep: { batches: 20 }, pinnedBytesMax: 0, onError });
    fill(store, 20);
    await runNextSlices();
    fill(store, 15);
    expect([store.retainedFrom, store.stats().history]).toMatchObject([16, { from: 20, checkpoints: 0 }]);
    fill(store, 80);
    for (let i = 0; i < 20; i++) await runNextSlices();
    expect(store.holders()).toEqual([]);
    expect(store.stats().history).toMatchObject({ from: 110, checkpoints: 2 });
    expect(onError).not.toHaveBeenCalled();
    for (let offset = 95; offset <= 115; offset++) expect(numbers(store.asOf(offset))).toEqual(wanted(offset));
  });

  it('reports a state that the codec cannot encode, and keeps it readable', async () => {
    const errors: unknown[] = [];
    const onError = (error: unknown): unknown => errors.push(error);
    const store = open({ batches: 5, checkpointEvery: 10 }, { onError, codec: avro });
    fill(store, 18);
    store.transact((tx) => tx.counts.put({ id: 'large', n: 2n ** 80n }));
    fill(store, 5);
    store.transact((tx) => tx.counts.delete('large'));
    fill(store, 30);
    await idle();
    expect(errors).toMatchObject([{ name: 'MemoirError', message: expect.stringContaining('offset 20') as string }]);
    expect(store.stats().history).toMatchObject({ from: 50, checkpoints: 4 });
    const large = [18, 19, 24, 25].map((offset) => store.asOf(offset).counts.get('large')?.n);
    expect(large).toEqual([undefined, 2n ** 80n, 2n ** 80n, undefined]);
  });

  it('writes the missing checkpoints when a store is opened, before any transaction', async () => {
    const medium = new MemoryMedium();
    const items = { items: table(Item, { primaryKey: 'id' }) };
    const first = await openStore({ tables: items, log: medium.plan() });
    for (let n = 1; n <= 60; n++) {
      await first.transact((tx) => tx.items.put({ id: 'a', n }));
      if (n === 23) await first.saveSnapshot();
    }
    await first.close();
    const history = { batches: 5, checkpointEvery: 10 };
    const store = await openStore({ tables: items, log: medium.plan(), history });
    await expect.poll(() => store.stats().history).toMatchObject({ from: 55, checkpoints: 3 });
    expect(store.stats().tables.items.past).toBe(5);
    const all = Array.from({ length: 61 }, (_, n) => n);
    expect(await Array.fromAsync(all, async (offset) => (await store.asOf(offset)).items.get('a')?.n ?? 0)).toEqual(
      all,
    );
    await store.close();
  });
});
