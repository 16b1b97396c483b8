import { expect, it } from 'vitest';

import { Deadlines, REAL_RUNTIME, runtimeUntil } from '../../../../src/fsm/node/runtime.js';

function setUp() {
  const timers = new Set<() => void>();
  const time = { now: 0 };
  function after(_ms: number, act: () => void) {
    timers.add(act);
    return () => void timers.delete(act);
  }
  const runtime = { ...REAL_RUNTIME, elapsed: () => time.now, after };
  return { timers, time, runtime, deadlines: new Deadlines(runtime) };
}

it('fires the pending timers when a runtime ends, and starts no more', () => {
  const { timers, runtime } = setUp();
  const ended = new AbortController();
  const { after } = runtimeUntil(ended.signal, runtime);
  const fired: string[] = [];
  after(1, () => fired.push('due'));
  for (const fire of timers) fire();
  const cancel = after(1, () => fired.push('cancelled'));
  cancel();
  after(1, () => fired.push('pending'));
  ended.abort();
  after(1, () => fired.push('late'));
  expect(fired).toEqual(['due', 'pending']);
  expect(timers.size).toBe(0);
});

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

it('calls share no timer if they start at different times, differ in timeout, or have a signal', () => {
  const { timers, time, deadlines } = setUp();
  deadlines.start({});
  time.now++;
  deadlines.start({});
  deadlines.start({ signal: new AbortController().signal });
  deadlines.start({ timeoutMs: 5 });
  expect(timers.size).toBe(4);
});
