import { describe, expect, it } from 'vitest';

import type { MemoirError } from '../../../../src/entries/index.js';
import { ExpiryClock } from '../../../../src/constraints/expiry/expiry-clock.js';

const HOUR = 3_600_000;

/** Times in hours. */
function open({ clock = 0, steady = 0 } = {}) {
  const now = { clock, steady };
  const errors: MemoirError[] = [];
  const expiry = new ExpiryClock(
    {
      clock: () => now.clock * HOUR,
      steadyClock: () => now.steady * HOUR,
      clockJumpMax: HOUR,
      onError: (error) => errors.push(error as MemoirError),
    },
    'No rows expire',
  );
  /** Lets the clocks go on; returns the time by which rows expire then. */
  const after = (byClock: number, bySteady = byClock) => {
    now.clock += byClock;
    now.steady += bySteady;
    return expiry.timeFor(now.clock * HOUR) / HOUR;
  };
  return { now, expiry, errors, after };
}

describe('rows expire', () => {
  it('by the wall clock, even if the monotonic clock repeatedly stops for a short time', () => {
    const { after, errors } = open();
    for (let n = 1; n <= 10; n++) expect(after(2, 1.5)).toBe(2 * n);
    expect(errors).toEqual([]);
  });

  it('by the monotonic clock until a long jump of the wall clock, which is reported once, is confirmed', () => {
    const { after, errors, expiry, now } = open({ clock: 5, steady: 5 });
    expect([after(1), after(10, 1), after(1), after(1)]).toEqual([6, 7, 8, 9]);
    expect(errors).toMatchObject([{ code: 'ClockJumped', reason: 'ClockJumped', path: 'clock' }]);
    expect(errors[0]!.message).toContain('has jumped ahead by 540 minutes, to 1970-01-01T16:00:00.000Z');
    expiry.confirm(now.clock * HOUR);
    expect([after(0), after(1)]).toEqual([18, 19]);
    after(10, 1);
    expect(errors).toHaveLength(2);
  });

  it('by the wall clock again once its jump has been corrected', () => {
    const { after, errors } = open();
    expect([after(1), after(10, 1), after(-9, 0), after(1)]).toEqual([1, 2, 2, 3]);
    expect(errors).toHaveLength(1);
  });

  it('by a clock that is set back', () => {
    const { after, errors } = open({ clock: 5, steady: 5 });
    expect([after(-3, 1), after(1), after(4, 1)]).toEqual([2, 3, 7]);
    expect(errors).toEqual([]);
  });

  it.each([-1000, 1000])('by a simulated clock that is %i hours ahead', (ahead) => {
    const { after, errors } = open({ clock: 1e4 + ahead, steady: 1e4 });
    expect(after(0.5) - 1e4 - ahead).toBeCloseTo(0.5);
    expect(errors).toEqual([]);
  });

  it('by the wall clock if it jumped while there was nothing to expire', () => {
    const { after, errors, expiry, now } = open();
    now.clock += 10;
    expiry.follow();
    expect([after(0), errors]).toEqual([10, []]);
  });
});
