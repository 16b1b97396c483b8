import { expect, it } from 'vitest';

import { Freshness } from '../../../../../src/fsm/node/member/freshness.js';
import { REAL_RUNTIME } from '../../../../../src/fsm/node/runtime.js';

/** Whether a node has started after each of these times, which it takes to reach the index that the leader had. */
function startedAfter(lags: readonly number[]): boolean[] {
  let now = 0;
  const freshness = new Freshness({ ...REAL_RUNTIME, elapsed: () => now });
  return lags.map((ms) => {
    freshness.onLeaderIndex(now, now);
    freshness.onApplied((now += ms));
    return freshness.hasStarted;
  });
}

it('a node counts as started when its lag is small, or stops shrinking', () => {
  expect(startedAfter([60_000, 5000, 400])).toEqual([false, false, true]);
  expect(startedAfter([60_000, 2000, 2000])).toEqual([false, false, true]);
});
