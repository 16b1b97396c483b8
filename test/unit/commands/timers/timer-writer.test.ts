import { describe, expect, it } from 'vitest';

import {
  createStore,
  getTimer,
  readSnapshot,
  schedule,
  unschedule,
  type ScheduleOptions,
} from '../../../../src/entries/index.js';
import { olderRules } from '../../../support/stores/older-rules.js';
import { reminders, textsOf } from '../../../support/stores/reminders.js';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const midnight = (now: number) => now - (now % DAY);

function jobStore(more: object = {}) {
  const { clock, manual } = reminders();
  const events = { ...manual.events, Renamed: manual.events.Reminded };
  const repeats = { nightly: (after: Date) => midnight(after.getTime()) + DAY };
  const store = createStore({ ...manual, events, repeats, ...more });
  const set = (text: string, options: ScheduleOptions, type: keyof typeof events = 'Reminded') =>
    store.transact((tx) => schedule(tx, type, { text }, { key: 'job', ...options }));
  return { store, clock, set, job: () => getTimer(store.now(), 'job') };
}

describe('a job that is scheduled again with the same `repeat`', () => {
  const cases = [1000, 'nightly'].flatMap((repeat) => [500, 2000, 9000].map((due) => ({ repeat, due })));

  it.each(cases)('keeps its due time $due, and takes the new event ($repeat)', ({ repeat, due }) => {
    const { set, job } = jobStore();
    set('old', { at: due, repeat, meta: { by: 'bo' } });
    for (const at of [0, 1000, 1500, 5000, DAY]) {
      set(`at ${at}`, { at, repeat, stream: 's', meta: { by: 'ada' } }, 'Renamed');
      const taken = { type: 'Renamed', data: { text: `at ${at}` }, stream: 's', meta: { by: 'ada' } };
      expect(job()).toMatchObject({ at: due, ...taken });
    }
  });

  it.each<[string, (now: number) => ScheduleOptions, number[]]>([
    ['`tx.at`', (at) => ({ at, repeat: DAY }), [9, 33, 57]],
    ['`tx.at` plus a day', (now) => ({ at: now + DAY, repeat: DAY }), [33, 57]],
    ["today's midnight", (now) => ({ at: midnight(now), repeat: DAY }), [9, 24, 48]],
    ['a changed time of day', (now) => ({ at: now === 9 * HOUR ? 0 : 3 * HOUR, repeat: DAY }), [9, 24, 48]],
    ['a function in `repeats`', (at) => ({ at, repeat: 'nightly' }), [9, 24, 48]],
  ])('runs once a day with %s, however often the program starts', async (_, optionsAt, expected) => {
    for (const hoursPerStart of [1, 13, 35]) {
      const { store, clock, set } = jobStore();
      const runs: number[] = [];
      for (let hour = 9; hour < 72; hour++) {
        clock.now = hour * HOUR;
        if ((hour - 9) % hoursPerStart === 0) set('', optionsAt(clock.now));
        if ((await store.fireTimers()).fired > 0) runs.push(hour);
      }
      expect(runs).toEqual(expected);
    }
  });

  it('keeps its due time in transactAsync', async () => {
    const { store, set, job } = jobStore();
    set('old', { at: 2000, repeat: 1000 });
    await store.transactAsync(async (tx) =>
      schedule(tx, 'Reminded', { text: await Promise.resolve('new') }, { key: 'job', at: 2500, repeat: 1000 }),
    );
    expect(job()).toMatchObject({ at: 2000, data: { text: 'new' } });
  });

  it('is no longer parked', async () => {
    const { store, set, job } = jobStore();
    set('bad', { at: 500, repeat: 1000 });
    expect(await store.fireTimers()).toEqual({ fired: 0, parked: 1 });
    set('good', { at: 9000, repeat: 1000 });
    await store.fireTimers();
    expect([textsOf(store), job()?.at]).toEqual([['good'], 1500]);
  });

  it('still moves to the time that 0.14 has stored for after its next run', async () => {
    const old = jobStore(olderRules({ version: 2 }));
    for (const at of [500, 1700]) old.set('old', { at, repeat: 1000 });
    const { store, set, job } = jobStore({ snapshot: await readSnapshot(await old.store.snapshot().toBytes()) });
    set('new', { at: 9000, repeat: 1000 });
    await store.fireTimers();
    expect([textsOf(store), job()?.at]).toEqual([['new'], 1700]);
  });
});

describe.each([500, 2000])('a job that is due at %i gets a new time', (due) => {
  it.each([7000, 'nightly', undefined])('with the `repeat` %s', (repeat) => {
    const { set, job } = jobStore();
    set('old', { at: due, repeat: 1000 });
    set('new', { at: 3000, repeat });
    expect(job()?.at).toBe(3000);
  });

  it('after unschedule in the same transaction', () => {
    const { store, set, job } = jobStore();
    set('old', { at: due, repeat: 1000 });
    store.transact((tx) => {
      unschedule(tx, 'job');
      schedule(tx, 'Reminded', { text: 'new' }, { key: 'job', at: 3000, repeat: 1000 });
    });
    expect(job()?.at).toBe(3000);
  });
});

describe('the time of a timer', () => {
  const NOW = Date.UTC(2027, 0, 1);
  function setAt(at: number | Date, options: object = {}) {
    const store = createStore({ ...reminders().manual, clock: () => NOW, ...options });
    store.transact((tx) => schedule(tx, 'Reminded', { text: '' }, { key: 'job', at }));
    return getTimer(store.now(), 'job')?.at;
  }

  it.each([NOW / 1000, new Date(NOW / 1000), 14 * 86_400_000])('is refused in seconds, or as a duration: %s', (at) => {
    expect(() => setAt(at)).toThrow('must be milliseconds since 1970');
  });

  it('may be in the past, 0, or as early as the clock', () => {
    expect([setAt(NOW - 1e10), setAt(0), setAt(5000, { clock: () => 1000 })]).toEqual([NOW - 1e10, 0, 5000]);
  });
});
