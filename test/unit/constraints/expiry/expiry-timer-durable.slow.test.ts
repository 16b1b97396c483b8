import * as t from 'io-ts';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { openStore, table, type MemoirError } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';

const locks = table(t.strict({ name: t.string, until: t.number }), { primaryKey: 'name', expires: 'until' });
const tables = { locks };

describe('a store with a log', () => {
  const open = async (medium: MemoryMedium, errors: MemoirError[] = [], aheadMs = 0) => {
    const clock = () => Date.now() + aheadMs;
    const store = await openStore({
      tables,
      log: medium.plan(),
      clock,
      onError: (error) => errors.push(error as MemoirError),
    });
    onTestFinished(() => store.close());
    return store;
  };

  it('deletes rows when they expire, also those that it finds in the log', async () => {
    const medium = new MemoryMedium();
    const first = await open(medium);
    const until = Date.now() + 60_000;
    await first.transact((tx) => {
      tx.locks.insert({ name: 'a', until: tx.at + 10 });
      tx.locks.insert({ name: 'b', until });
    });
    await expect.poll(() => first.now().locks.size).toBe(1);
    await first.close();
    const second = await open(medium, [], 60_000);
    await expect.poll(() => second.now().locks.size).toBe(0);
    expect([second.head, second.lastBatch()?.changes.length]).toEqual([3, 1]);
    expect(second.lastBatch()!.at).toBeGreaterThanOrEqual(until);
  });

  it('does not try to delete rows after the log has failed', async () => {
    const medium = new MemoryMedium();
    const errors: MemoirError[] = [];
    const store = await open(medium, errors);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
    onTestFinished(() => void vi.useRealTimers());
    await store.transact((tx) => tx.locks.insert({ name: 'a', until: Date.now() + 1000 }));
    medium.fault = 'lost';
    await expect(store.transact((tx) => tx.locks.insert({ name: 'b', until: 9e15 }))).rejects.toThrow();
    await vi.advanceTimersByTimeAsync(5000);
    expect([store.now().locks.size, errors.filter(({ code }) => code === 'LogRefused')]).toEqual([1, []]);
  });

  it('does not keep the process alive', async () => {
    const timers = vi.spyOn(globalThis, 'setTimeout');
    onTestFinished(() => timers.mockRestore());
    const store = await open(new MemoryMedium());
    timers.mockClear();
    await store.transact((tx) => tx.locks.insert({ name: 'a', until: Date.now() + 40_000 }));
    const [made] = timers.mock.calls.flatMap(([, ms], i) =>
      (ms ?? 0) > 30_000 ? [timers.mock.results[i]!.value] : [],
    );
    // Browsers return a number.
    expect(typeof made === 'number' || (made as NodeJS.Timeout).hasRef()).toBe(typeof made === 'number');
  });
});

describe('a shared log', () => {
  const open = async (medium: BlockMedium, writers: 'one' | 'many') => {
    const log = sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers });
    const store = await openStore({ tables, log, retain: 'all' });
    onTestFinished(() => store.close());
    return store;
  };

  it.each(['one', 'many'] as const)('gets the deletions once if %s can write', async (writers) => {
    const medium = new BlockMedium();
    const stores = [await open(medium, writers), await open(medium, writers), await open(medium, writers)];
    await stores[0]!.transact((tx) => tx.locks.insert({ name: 'a', until: tx.at + 30 }));
    for (const store of stores) await expect.poll(() => store.head).toBe(2);
    await new Promise((resolve) => setTimeout(resolve, 300));
    expect(stores.map((store) => [store.head, store.now().locks.size])).toEqual([
      [2, 0],
      [2, 0],
      [2, 0],
    ]);
  });

  it('gets them from the process that takes over', async () => {
    const medium = new BlockMedium();
    const [first, second] = [await open(medium, 'one'), await open(medium, 'one')];
    const { offset } = await first.transact((tx) => tx.locks.insert({ name: 'a', until: tx.at + 200 }));
    await second.waitFor(offset);
    await first.close();
    await expect.poll(() => second.now().locks.size, { timeout: 5000 }).toBe(0);
  });
});
