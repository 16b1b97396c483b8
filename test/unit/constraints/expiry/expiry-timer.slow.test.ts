import * as t from 'io-ts';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';

import { createStore, openReplica, table, type MemoirError } from '../../../../src/entries/index.js';

const DAY = 86_400_000;

const locks = table(t.strict({ name: t.string, until: t.number }), { primaryKey: 'name', expires: 'until' });

describe('the timer', () => {
  beforeEach(() => void vi.useFakeTimers({ now: 0 }));
  afterEach(() => void vi.useRealTimers());

  const open = () => {
    const errors: MemoirError[] = [];
    const store = createStore({ tables: { locks }, onError: (error) => errors.push(error as MemoirError) });
    const insert = (name: string, until: number) => store.transact((tx) => tx.locks.insert({ name, until }));
    return { store, insert, errors };
  };

  it('deletes a row when it expires', async () => {
    const { store, insert } = open();
    insert('a', 5000);
    insert('b', 1000);
    await vi.advanceTimersByTimeAsync(999);
    expect(store.now().locks.size).toBe(2);
    await vi.advanceTimersByTimeAsync(1);
    expect([...store.now().locks.scan()]).toEqual([{ name: 'a', until: 5000 }]);
    expect(store.lastBatch()).toMatchObject({ at: 1000, meta: {}, changes: [{ kind: 'delete', key: 'b' }] });
    await vi.advanceTimersByTimeAsync(4000);
    expect([store.now().locks.size, vi.getTimerCount()]).toEqual([0, 0]);
  });

  it('deletes one row after the other while a test advances the time synchronously', () => {
    const { store, insert } = open();
    insert('a', 1000);
    insert('b', 5000);
    vi.advanceTimersByTime(5000);
    expect([store.head, store.now().locks.size]).toEqual([4, 0]);
  });

  it('waits for more than 24.8 days', async () => {
    const { store, insert } = open();
    insert('a', 30 * DAY);
    await vi.advanceTimersByTimeAsync(30 * DAY - 1);
    expect([store.head, store.now().locks.size]).toEqual([1, 1]);
    await vi.advanceTimersByTimeAsync(1);
    expect(store.now().locks.size).toBe(0);
  });

  it('does not poll a stopped clock in a busy loop', async () => {
    let reads = 0;
    const store = createStore({ tables: { locks }, clock: () => (reads++, 0) });
    store.transact((tx) => tx.locks.insert({ name: 'a', until: 1 }));
    reads = 0;
    await vi.advanceTimersByTimeAsync(60_000);
    expect(reads).toBeLessThan(100);
    store.close();
  });

  it('counts from the last batch if the clock has been set back', async () => {
    const { store, insert } = open();
    vi.setSystemTime(10_000);
    insert('a', 11_000);
    insert('b', 10_000);
    vi.setSystemTime(9000);
    store.transact((tx) => tx.locks.update('a', { until: 11_500 }));
    await vi.advanceTimersByTimeAsync(2499);
    expect(store.now().locks.size).toBe(1);
    await vi.advanceTimersByTimeAsync(1);
    expect(store.now().locks.size).toBe(0);
  });

  it('ends with the store, and starts with a table that is added', async () => {
    const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
    const store = createStore({ tables: { notes } });
    store.confirmClock();
    const wider = store.addTable('locks', locks);
    wider.transact((tx) => tx.locks.insert({ name: 'a', until: 10 }));
    wider.transact((tx) => tx.locks.insert({ name: 'b', until: 20 }));
    await vi.advanceTimersByTimeAsync(10);
    expect(wider.now().locks.size).toBe(1);
    store.close();
    expect(vi.getTimerCount()).toBe(0);
  });

  it('deletes many rows in several batches, and yields to other work between them', async () => {
    const { store } = open();
    store.transact((tx) => {
      for (let i = 0; i < 2500; i++) tx.locks.insert({ name: `x${i}`, until: 10 });
    });
    const sizes: number[] = [];
    store.changes().subscribe(({ changes }) => sizes.push(changes.length));
    await vi.advanceTimersByTimeAsync(10);
    expect(sizes).toEqual([1024]);
    await vi.advanceTimersByTimeAsync(10);
    expect(sizes).toEqual([1024, 1024, 452]);
  });

  it('starts with the rows of a snapshot, and follows a restore', async () => {
    const { store, insert } = open();
    insert('a', 1000);
    const bytes = await store.snapshot().toBytes();
    await vi.advanceTimersByTimeAsync(1000);
    const other = createStore({ tables: { locks } });
    const restored = other.restore(bytes);
    await vi.advanceTimersByTimeAsync(100);
    await restored;
    await vi.advanceTimersByTimeAsync(10);
    expect([other.head, other.now().locks.size]).toEqual([2, 0]);
  });

  it.each([
    [
      'throws',
      () => {
        throw new Error('no clock');
      },
    ],
    ['returns no time', () => NaN],
  ])('reports a clock that %s, and goes on after the next transaction', async (_, broken) => {
    let clock: () => number = Date.now;
    const errors: unknown[] = [];
    const store = createStore({ tables: { locks }, clock: () => clock(), onError: (error) => errors.push(error) });
    store.transact((tx) => tx.locks.insert({ name: 'a', until: 1000 }));
    clock = broken;
    await vi.advanceTimersByTimeAsync(5000);
    clock = Date.now;
    expect([errors.length, store.now().locks.size]).toEqual([1, 1]);
    store.transact((tx) => tx.locks.insert({ name: 'b', until: 6000 }));
    await vi.advanceTimersByTimeAsync(1000);
    expect([errors.length, store.now().locks.size]).toEqual([1, 0]);
  });

  it('does not run in a replica, which gets the batches', async () => {
    const { store, insert } = open();
    const replica = openReplica({ tables: { locks } });
    insert('a', 1000);
    replica.apply(store.batch(1));
    await vi.advanceTimersByTimeAsync(DAY);
    expect([replica.store.head, replica.store.now().locks.size]).toEqual([1, 1]);
    replica.apply(store.batch(2));
    expect(replica.store.now().locks.size).toBe(0);
  });

  it('does not treat the future date of a batch as confirmed once the clock is corrected', async () => {
    const { store, insert } = open();
    insert('a', DAY);
    vi.setSystemTime(7 * DAY);
    insert('b', 2 * DAY);
    vi.setSystemTime(0);
    store.confirmClock();
    await vi.advanceTimersByTimeAsync(1000);
    expect(store.transact((tx) => tx.locks.size).result).toBe(2);
  });

  it('reports a jump of the clock, and deletes nothing because of it until that is confirmed', async () => {
    const { store, insert, errors } = open();
    insert('a', 5000);
    insert('b', 2 * DAY);
    vi.setSystemTime(7 * DAY);
    // A transaction notices the jump.
    expect(store.transact((tx) => tx.locks.size).result).toBe(2);
    expect(errors).toMatchObject([{ code: 'ClockJumped', reason: 'ClockJumped', path: 'clock' }]);
    await vi.advanceTimersByTimeAsync(60_000);
    expect(store.transact((tx) => tx.locks.size).result).toBe(1);
    store.confirmClock();
    await vi.advanceTimersByTimeAsync(0);
    expect([store.now().locks.size, errors.filter(({ reason }) => reason === 'ClockJumped').length]).toEqual([0, 1]);
  });
});
