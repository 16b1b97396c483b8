import { expect, it } from 'vitest';

import { ClockWarnings } from '../../../../../src/fsm/host/background/clock-warnings.js';
import { NodeState } from '../../../../../src/fsm/host/state/node-state.js';
import { REAL_RUNTIME } from '../../../../../src/fsm/host/runtime.js';

function setUp() {
  const time = { now: 0 };
  const errors: unknown[] = [];
  const runtime = { ...REAL_RUNTIME, elapsed: () => time.now };
  const state = new NodeState(runtime, (error) => void errors.push(error), {
    commandAt: () => undefined,
    members: () => [],
  });
  /** The node takes this long to reach the index that the leader has now. */
  const catchUp = (ms: number): boolean => {
    state.freshness.onLeaderIndex(time.now, time.now);
    state.freshness.onApplied((time.now += ms));
    return state.freshness.hasStarted;
  };
  return { time, errors, runtime, state, catchUp };
}

it('a node counts as started when its lag is small, or stops shrinking', () => {
  expect([60_000, 5000, 400].map(setUp().catchUp)).toEqual([false, false, true]);
  expect([60_000, 2000, 2000].map(setUp().catchUp)).toEqual([false, false, true]);
});

it("replacing a node's state neither increases nor resets its staleness", async () => {
  const { time, state, catchUp } = setUp();
  catchUp(0);
  time.now += 20_000;
  await state.replacing(() => Promise.resolve((time.now += 5000)));
  expect(state.freshness.ageMs).toBe(20_000);
});

it.each([
  ['leader', 1],
  ['wrong', 1],
  ['other', 0],
])('a lasting skew of a follower is reported on %s %i times', (own, count) => {
  const { time, errors, runtime, state } = setUp();
  const clocks = new ClockWarnings(state, runtime, 1000);
  state.leader = 'leader';
  const report = (clockSkewMs: number): number => {
    state.members = [{ id: 'wrong', isVoter: true, isReachable: true, clockSkewMs }];
    time.now += 3000;
    clocks.check(own);
    return errors.length;
  };
  expect([-5000, -5000, 0, 5000, 5000, 5000, 5000].map(report)).toEqual([0, 0, 0, 0, 0, count, count]);
});
