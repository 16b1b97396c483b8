import { describe, expect, it, onTestFinished, vi } from 'vitest';

import {
  createStore,
  getTimer,
  listTimers,
  openStore,
  retryTimer,
  schedule,
  unschedule,
  type NextTime,
} from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/storage/blocks/shared-log.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { MemoryMedium } from '../../../support/logs/memory-byte-log.js';
import { reminders, textsOf } from '../../../support/stores/reminders.js';

const DAY = 86_400_000;

function useFakeTimers(): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
}

describe('timers', () => {
  it('fire when they are due, in a batch each, by due time and then in the order in which they were set', () => {
    useFakeTimers();
    const store = createStore(reminders().definitions);
    const at = Date.now() + 900_000;
    store.transact((tx) => {
      schedule(tx, 'Reminded', { text: 'last' }, { at: at + 1, key: 'a', stream: 's', meta: { traceparent: 'p' } });
      for (const text of ['z', 'y']) schedule(tx, 'Reminded', { text }, { at, key: text });
    });
    vi.advanceTimersByTime(899_999);
    expect(store.stats().timers).toEqual({ waiting: 3, parked: 0, nextAt: at, overdueMs: 0 });
    vi.advanceTimersByTime(2);
    expect([textsOf(store), store.head, listTimers(store.now())]).toEqual([['z', 'y', 'last'], 4, []]);
    expect(store.lastBatch()).toMatchObject({
      meta: { traceparent: 'p', timer: { key: 'a', at: at + 1 } },
      events: [{ stream: 's', position: 1 }],
    });
  });

  it('wait for a jump of the clock to be confirmed', () => {
    useFakeTimers();
    const { definitions, errors } = reminders();
    const store = createStore(definitions);
    store.transact((tx) => schedule(tx, 'Reminded', { text: 'a' }, { at: tx.at + DAY }));
    vi.setSystemTime(Date.now() + 2 * DAY);
    vi.advanceTimersByTime(120_000);
    expect([textsOf(store), errors.map(({ reason }) => reason)]).toEqual([[], ['ClockJumped']]);
    store.confirmClock();
    vi.advanceTimersByTime(1);
    expect(textsOf(store)).toEqual(['a']);
  });

  it('fire after the next batch if the clock was set ahead a little', () => {
    useFakeTimers();
    const store = createStore(reminders().definitions);
    store.transact((tx) => schedule(tx, 'Reminded', { text: 'a' }, { at: tx.at + 900_000 }));
    vi.setSystemTime(Date.now() + 900_000);
    store.transact(() => undefined, { evenEmpty: true });
    vi.advanceTimersByTime(1);
    expect(textsOf(store)).toEqual(['a']);
  });

  it('are parked if their event is refused, block no other, and can be retried', async () => {
    const { manual, errors, refused } = reminders();
    const store = createStore(manual);
    store.transact((tx) => ['bad', 'good'].map((text) => schedule(tx, 'Reminded', { text }, { at: 1, key: text })));
    expect(await store.fireTimers()).toEqual({ fired: 1, parked: 1 });
    expect(errors).toMatchObject([{ code: 'TimerParked', key: ['bad'], event: 'Reminded' }]);
    expect(listTimers(store.now(), { parked: true })).toMatchObject([
      { parked: { at: 1000, error: expect.stringContaining('no bad') } },
    ]);
    refused.clear();
    expect(await store.fireTimers()).toEqual({ fired: 0, parked: 0 });
    store.transact((tx) => retryTimer(tx, 'bad'));
    await store.fireTimers();
    expect(textsOf(store)).toEqual(['good', 'bad']);
  });

  it('do not fire once a subscriber of an earlier one has cancelled them', async () => {
    const store = createStore(reminders().manual);
    store.transact((tx) => ['a', 'b'].map((text) => schedule(tx, 'Reminded', { text }, { at: 1, key: text })));
    store.changes().subscribe(() => store.transact((tx) => unschedule(tx, 'b')));
    await store.fireTimers();
    expect(textsOf(store)).toEqual(['a']);
  });
});

describe('after a wrong clock has dated a batch ahead, timers', () => {
  function open(jumpMs: number, timers: 'manual' | 'automatic') {
    useFakeTimers();
    const { definitions, errors } = reminders();
    let jump = 0;
    const store = createStore({ ...definitions, timers, clock: () => Date.now() + jump });
    store.transact((tx) => schedule(tx, 'Reminded', { text: 'a' }, { at: tx.at + 5000, repeat: 5000 }));
    jump = jumpMs;
    store.transact(() => undefined, { evenEmpty: true });
    jump = 0;
    return { store, errors };
  }

  it.each([
    [30 * DAY, 'manual'],
    [30 * DAY, 'automatic'],
    [60_000, 'manual'],
    [60_000, 'automatic'],
  ] as const)('fire and repeat by the corrected clock (%i ms, %s)', async (jumpMs, timers) => {
    const { store } = open(jumpMs, timers);
    store.confirmClock();
    const counts = [];
    for (const ms of [4999, 2, 4998, 2]) {
      vi.advanceTimersByTime(ms);
      if (timers === 'manual') await store.fireTimers();
      counts.push(textsOf(store).length);
    }
    expect(counts).toEqual([0, 1, 1, 2]);
  });

  it('fire on time if scheduled from Date.now(), as the single ClockJumped report advises', async () => {
    const { store, errors } = open(30 * DAY, 'automatic');
    store.transact((tx) => schedule(tx, 'Reminded', { text: 'b' }, { at: Date.now() + 50 }));
    vi.advanceTimersByTime(50);
    await store.fireTimers();
    vi.advanceTimersByTime(2000);
    expect(textsOf(store)).toEqual(['b']);
    expect(errors.filter(({ reason }) => reason === 'ClockJumped')).toMatchObject([
      { message: expect.stringMatching(/ahead of the clock.*tx\.at.*repair/) },
    ]);
  });
});

describe('a repeating timer', () => {
  const fireOnce = async (repeat: number | string, next: NextTime = () => null) => {
    const store = createStore({ ...reminders().manual, repeats: { next } });
    store.transact((tx) => schedule(tx, 'Reminded', { text: 'a' }, { at: 100, key: 'a', repeat }));
    const { fired } = await store.fireTimers();
    const timer = getTimer(store.now(), 'a');
    return [fired, timer?.parked?.error ?? timer?.at];
  };

  it('fires once for all missed occurrences, and then keeps its original schedule', async () => {
    expect([await fireOnce(400), await fireOnce(450)]).toEqual([
      [1, 1300],
      [1, 1450],
    ]);
  });

  it('asks its function for the next time, until that returns null', async () => {
    expect(await fireOnce('next', (after, { at }) => new Date(after.getTime() + at))).toEqual([1, 1100]);
    expect(await fireOnce('next')).toEqual([1, undefined]);
  });

  it('is parked without a next time', async () => {
    expect(await fireOnce('toString')).toEqual([0, expect.stringContaining('has no function')]);
    expect(await fireOnce('next', (after) => after)).toEqual([0, expect.stringContaining('must return a time after')]);
  });
});

describe('timers in a log', () => {
  it.each(['refused', 'stored', 'lost'] as const)('fire once, weeks after an append was %s', async (fault) => {
    const { manual, clock } = reminders();
    const medium = new MemoryMedium();
    const first = await openStore({ ...manual, log: medium.plan() });
    await first.transact((tx) => [DAY, 1].map((at) => schedule(tx, 'Reminded', { text: `${at}` }, { at })));
    medium.fault = fault;
    await expect(first.fireTimers()).rejects.toThrow();
    await first.close();
    medium.fault = undefined;
    clock.now += 30 * DAY;
    await using second = await openStore({ ...manual, timers: 'automatic', log: medium.plan() });
    await second.waitFor(3);
    expect(textsOf(second)).toEqual(['1', `${DAY}`]);
  });

  const logOn = (medium: BlockMedium, writers: 'one' | 'many') =>
    sharedLog(() => Promise.resolve(medium.open()), { name: 'test', writers });

  it('fire once and in order when many writers try at the same time', async () => {
    const { manual, errors } = reminders();
    const medium = new BlockMedium();
    await using a = await openStore({ ...manual, log: logOn(medium, 'many'), retain: 'all' });
    await using b = await openStore({ ...manual, log: logOn(medium, 'many'), retain: 'all' });
    const texts = Array.from({ length: 150 }, (_, i) => `${i}`);
    await a.transact((tx) => ['bad', ...texts].map((text, at) => schedule(tx, 'Reminded', { text }, { at })));
    await b.sync();
    const [ofA, ofB] = await Promise.all([a.fireTimers(), b.fireTimers()]);
    await b.sync();
    expect([textsOf(b), ofA.fired + ofB.fired, errors.length]).toEqual([texts, 150, 1]);
  });

  it('fire by `fireTimers` right after another process has set them', async () => {
    const { manual } = reminders();
    const medium = new BlockMedium();
    await using a = await openStore({ ...manual, log: logOn(medium, 'many'), retain: 'all' });
    await using b = await openStore({ ...manual, log: logOn(medium, 'many'), retain: 'all' });
    await a.transact((tx) => schedule(tx, 'Reminded', { text: 'a' }, { at: 1 }));
    expect(b.head).toBe(0);
    expect(await b.fireTimers()).toEqual({ fired: 1, parked: 0 });
  });

  it('fire in the process that takes over, and are tried again while the log is full', async () => {
    useFakeTimers();
    const { definitions } = reminders();
    const medium = new BlockMedium();
    const writer = await openStore({ ...definitions, log: logOn(medium, 'one'), retain: 'all' });
    await using standby = await openStore({ ...definitions, log: logOn(medium, 'one'), retain: 'all' });
    await writer.transact((tx) => schedule(tx, 'Reminded', { text: 'a' }, { at: tx.at + 3000 }));
    await writer.close();
    await vi.advanceTimersByTimeAsync(2900);
    medium.isFull = true;
    await vi.advanceTimersByTimeAsync(500);
    expect(standby.stats().timers).toMatchObject({ waiting: 1, parked: 0 });
    medium.isFull = false;
    await vi.advanceTimersByTimeAsync(3000);
    expect(textsOf(standby)).toEqual(['a']);
  });

  it.each([false, true])('keep their interval and timestamps through a clock jump (writes: %s)', (writes) => {
    useFakeTimers();
    const { definitions, errors } = reminders();
    let jump = 0;
    const store = createStore({ ...definitions, clock: () => Date.now() + jump });
    store.transact((tx) => schedule(tx, 'Reminded', { text: 'a' }, { at: tx.at + 100, repeat: 100 }));
    jump = DAY;
    vi.advanceTimersByTime(1050);
    expect(store.lastBatch()!.at).toBeLessThanOrEqual(Date.now());
    if (writes) store.transact(() => undefined, { evenEmpty: true });
    jump = 0;
    vi.advanceTimersByTime(1000);
    expect(textsOf(store)).toHaveLength(20);
    expect(errors.filter(({ reason }) => reason === 'ClockJumped')).toHaveLength(1);
  });

  it.each(['transact', 'transactAsync'] as const)('can be cancelled in %s, however long their error', async (how) => {
    const failing = () => {
      throw new Error('x'.repeat(1000));
    };
    const store = createStore({ ...reminders().manual, repeats: { failing }, batchBytesMax: 1000 });
    store.transact((tx) => schedule(tx, 'Reminded', { text: 'a' }, { at: 1, key: 'a', repeat: 'failing' }));
    await store.fireTimers();
    if (how === 'transact') store.transact((tx) => unschedule(tx, 'a'));
    else await store.transactAsync((tx) => Promise.resolve(unschedule(tx, 'a')));
    expect(listTimers(store.now())).toEqual([]);
  });
});
