import { expect, it } from 'vitest';

import { ClockWarnings } from '../../../../../src/fsm/node/member/clock-warnings.js';

it.each([
  ['leader', 1],
  ['wrong', 1],
  ['other', 0],
])('a lasting skew of a follower is reported on %s %i times', (id, count) => {
  let now = 0;
  const errors: unknown[] = [];
  const clocks = new ClockWarnings({
    runtime: { elapsed: () => now },
    settings: { clockSkewMax: 1000 },
    consensus: { id },
    isLeader: id === 'leader',
    report: (error: unknown) => errors.push(error),
  } as never);
  const report = (clockSkewMs: number): number => {
    now += 3000;
    clocks.check({ entry: 1, members: [{ id: 'wrong', isVoter: true, isReachable: true, clockSkewMs }] });
    return errors.length;
  };
  expect([-5000, -5000, 0, 5000, 5000, 5000, 5000].map(report)).toEqual([0, 0, 0, 0, 0, count, count]);
});
