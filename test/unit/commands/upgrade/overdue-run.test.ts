// The rules of 0.14, which a state machine still applies to the entries of that version.
import { describe, expect, it } from 'vitest';

import { createStore, getTimer, schedule, unschedule, type ScheduleOptions } from '../../../../src/entries/index.js';
import { olderRules } from '../../../support/stores/older-rules.js';
import { reminders, textsOf } from '../../../support/stores/reminders.js';

const OLD_RULES = olderRules({ version: 2 });

/** A store at the time 2050, whose job was due at 2000. */
function overdue(repeat: number | string = 1000) {
  const { clock, manual } = reminders();
  const store = createStore({ ...manual, ...OLD_RULES, repeats: { soon: (after) => after.getTime() + 1000 } });
  const set = (text: string, options: ScheduleOptions) =>
    store.transact((tx) => schedule(tx, 'Reminded', { text }, { key: 'job', ...options }));
  set('old', { at: 2000, repeat });
  clock.now = 2050;
  return { store, clock, set, job: () => getTimer(store.now(), 'job') };
}

describe('a repeating timer that is scheduled again while it is overdue', () => {
  it.each([1000, 'soon'])('fires, and continues at the new time: %s', async (repeat) => {
    const { store, clock, set, job } = overdue(repeat);
    for (const at of [3000, 3500]) set('new', { at, repeat, meta: { by: 'ada' } });
    expect([job()?.at, job()?.meta]).toEqual([2000, { by: 'ada' }]);
    await store.fireTimers();
    expect(store.lastBatch()?.meta).toEqual({ by: 'ada', timer: { key: 'job', at: 2000 } });
    expect([textsOf(store), job()?.at]).toEqual([['new'], 3500]);
    clock.now = 3500;
    await store.fireTimers();
    expect(job()?.at).toBe(4500);
  });

  it('counts its interval from the new time if that has passed, too', async () => {
    const { store, clock, job } = overdue();
    await store.transactAsync(async (tx) => {
      await Promise.resolve();
      schedule(tx, 'Reminded', { text: 'new' }, { key: 'job', at: 2500, repeat: 1000 });
    });
    expect(job()?.at).toBe(2000);
    clock.now = 4000;
    expect([await store.fireTimers(), job()?.at]).toEqual([{ fired: 1, parked: 0 }, 4500]);
  });

  it.each([
    ['Reminded', 7000],
    ['Renamed', 1000],
  ] as const)('fires as %s with the interval %i', async (type, repeat) => {
    const { clock, manual } = reminders();
    const store = createStore({
      ...manual,
      ...OLD_RULES,
      events: { ...manual.events, Renamed: manual.events.Reminded },
    });
    store.transact((tx) => schedule(tx, 'Reminded', { text: '' }, { key: 'job', at: 2000, repeat: 1000 }));
    clock.now = 2050;
    store.transact((tx) => schedule(tx, type, { text: '' }, { key: 'job', at: 9000, repeat }));
    expect(await store.fireTimers()).toEqual({ fired: 1, parked: 0 });
    expect([store.lastBatch()?.events[0]?.type, getTimer(store.now(), 'job')?.at]).toEqual([type, 9000]);
  });

  it('is replaced by one that does not repeat, and after unschedule', () => {
    const [once, cancelled] = [overdue(), overdue()];
    once.set('new', { at: 3000 });
    cancelled.store.transact((tx) => unschedule(tx, 'job'));
    cancelled.set('new', { at: 3000, repeat: 1000 });
    expect([once.job()?.at, cancelled.job()?.at]).toEqual([3000, 3000]);
  });
});

describe('a repeating timer that is scheduled again before it is due', () => {
  function waiting() {
    const made = overdue();
    made.store.transact((tx) => unschedule(tx, 'job'));
    made.set('old', { at: 3000, repeat: 1000 });
    return made;
  }

  it('is not postponed, even if the body catches the refusal', async () => {
    const { store, set, job } = waiting();
    const later = { key: 'job', at: 3001, repeat: 1000 };
    expect(() => set('new', later)).toThrow(/getTimer.*unschedule/);
    const body = store.transactAsync(async (tx) =>
      schedule(tx, 'Reminded', { text: await Promise.resolve('') }, later),
    );
    await expect(body).rejects.toMatchObject({ code: 'OptionInvalid', key: ['job'] });
    store.transact((tx) => expect(() => schedule(tx, 'Reminded', { text: 'new' }, later)).toThrow('postpone'));
    expect(job()).toMatchObject({ at: 3000, data: { text: 'old' } });
  });

  it.each([{ at: 3000, repeat: 1000 }, { at: 2500, repeat: 1000 }, { at: 9000, repeat: 7000 }, { at: 9000 }])(
    'is replaced by %j',
    (options) => {
      const { set, job } = waiting();
      set('new', options);
      expect(job()).toMatchObject({ ...options, data: { text: 'new' } });
    },
  );

  it('runs daily in a program that starts twice a day', async () => {
    const { store, clock, set } = overdue();
    await store.fireTimers();
    for (clock.now = 2500; clock.now <= 6000; clock.now += 500) {
      const start = () => set('new', { at: clock.now + 1000, repeat: 1000 });
      if (clock.now % 1000 === 0) start();
      else expect(start).toThrow('postpone');
      await store.fireTimers();
    }
    expect(textsOf(store)).toEqual(['old', 'new', 'new', 'new', 'new']);
  });
});

describe('a repeating timer that is scheduled again for a past time', () => {
  const HOUR = 3_600_000;
  const DAY = 24 * HOUR;

  /** A store whose program starts at these hours, and fires its timers every hour. Returns the hours of the runs. */
  async function runsOf(starts: readonly number[], optionsAt: (now: number) => ScheduleOptions, rules = OLD_RULES) {
    const { clock, manual } = reminders();
    const nightly = (after: Date) => midnight(after.getTime()) + DAY;
    using store = createStore({ ...manual, repeats: { nightly }, ...rules });
    const runs: number[] = [];
    for (let hour = 0; hour < 72; hour++) {
      clock.now = hour * HOUR;
      if (starts.includes(hour))
        store.transact((tx) => schedule(tx, 'Reminded', { text: '' }, { key: 'job', ...optionsAt(tx.at) }));
      if ((await store.fireTimers()).fired > 0) runs.push(hour);
    }
    return runs;
  }
  const midnight = (now: number) => now - (now % DAY);
  const daily = (now: number) => ({ at: midnight(now), repeat: DAY });

  it.each([
    ["today's midnight", daily],
    ['a fixed date', () => ({ at: 0, repeat: DAY })],
    ['a function in `repeats`', (now: number) => ({ at: now, repeat: 'nightly' })],
  ])('runs once a day with %s', async (_, optionsAt) => {
    expect(await runsOf([9, 11, 15, 24, 30, 47], optionsAt)).toEqual([9, 24, 48]);
  });

  it('runs once a day with `tx.at`, however often the program starts', async () => {
    for (const hours of [1, 13, 35]) {
      const starts = Array.from({ length: 63 }, (_, i) => 9 + i * hours);
      expect(await runsOf(starts, (at) => ({ at, repeat: DAY }))).toEqual([9, 33, 57]);
    }
  });

  it('moves to an earlier time that is more than a minute away', async () => {
    const moved = (now: number) => ({ at: now % DAY === 0 ? now : now + DAY / 8, repeat: DAY });
    expect(await runsOf([24, 30], moved)).toEqual([24, 33, 57]);
  });

  it('adds no run for a time shortly after each start', async () => {
    expect(await runsOf([9, 11, 13], (now) => ({ at: now + 60_000, repeat: DAY }))).toEqual([10, 34, 58]);
  });

  it.each([
    [3, [9, 24, 51]],
    [-2, [9, 24, 46, 70]],
  ])('moves by %i hours after its next run', async (hours, runs) => {
    const optionsAt = (now: number) => ({ at: now === 9 * HOUR ? 0 : hours * HOUR, repeat: DAY });
    expect(await runsOf([9, 11], optionsAt)).toEqual(runs);
  });

  it('keeps the time of an overdue run, and takes the new event', async () => {
    const { store, set, job } = overdue();
    set('new', { at: 0, repeat: 1000, meta: { by: 'ada' } });
    expect([job()?.at, job()?.meta]).toEqual([2000, { by: 'ada' }]);
    await store.fireTimers();
    expect([textsOf(store), job()?.at]).toEqual([['new'], 3000]);
  });

  it('is due immediately after unschedule, with another `repeat` or none, and if it waited for many intervals', () => {
    const dueAt = (at: number, repeat: number | undefined, isCancelled = false) => {
      const { store, set, job } = overdue();
      store.transact((tx) => unschedule(tx, 'job'));
      set('old', { at, repeat: 1000 });
      if (isCancelled) store.transact((tx) => unschedule(tx, 'job'));
      set('new', { at: 2050, repeat });
      return job()?.at;
    };
    expect([dueAt(3000, 1000, true), dueAt(3000, 10), dueAt(3000, undefined), dueAt(9000, 1000)]).toEqual([
      2050, 2050, 2050, 2050,
    ]);
  });

  it('runs at each start in an entry of 0.13', async () => {
    expect(await runsOf([9, 11], daily, olderRules({ version: 1 }))).toEqual([9, 11, 24, 48]);
  });
});

it('an entry of 0.12 takes seconds, postpones a repeating timer, and drops its overdue run', () => {
  const clock = { now: Date.UTC(2027, 0, 1) };
  const store = createStore({ ...reminders().manual, clock: () => clock.now, ...olderRules({}) });
  const times = [clock.now / 1000, clock.now + 1000, clock.now + 2000];
  const stored = times.map((at) => {
    store.transact((tx) => schedule(tx, 'Reminded', { text: '' }, { key: 'job', at, repeat: 1000 }));
    return getTimer(store.now(), 'job')?.at;
  });
  expect(stored).toEqual(times);
});
