import { expect, it } from 'vitest';

import { Deadlines, REAL_RUNTIME } from '../../../../src/fsm/host/runtime.js';

function setUp() {
  const timers = new Set<() => void>();
  const time = { now: 0 };
  function after(_ms: number, act: () => void) {
    timers.add(act);
    return () => void timers.delete(act);
  }
  return { timers, time, deadlines: new Deadlines({ ...REAL_RUNTIME, elapsed: () => time.now, after }) };
}

it('keeps a shared timer until its last call has ended', () => {
  const { timers, deadlines } = setUp();
  for (const deadline of [deadlines.start({}), deadlines.start({})]) {
    expect(timers.size).toBe(1);
    deadline[Symbol.dispose]();
  }
  expect(timers.size).toBe(0);
  deadlines.start({});
  expect(timers.size).toBe(1);
});

it('shares no deadline with a later call, another timeout or a signal', () => {
  const { timers, time, deadlines } = setUp();
  deadlines.start({});
  time.now++;
  deadlines.start({});
  deadlines.start({ signal: new AbortController().signal });
  deadlines.start({ timeoutMs: 5 });
  expect(timers.size).toBe(4);
});
