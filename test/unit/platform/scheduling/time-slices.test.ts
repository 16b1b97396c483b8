import { describe, expect, it } from 'vitest';

import { backgroundTurn, inSlices, proportionalScheduler } from '../../../../src/platform/scheduling/time-slices.js';

const SLICE_MS = 8;

/** Runs steps of the given lengths (ms) with a simulated clock. The steps in `yielding` yield their number. */
async function slicesOf(steps: readonly number[], yielding: ReadonlySet<number> = new Set()) {
  let [now, clockReads, sliceStart] = [0, 0, 0];
  const slices: number[] = [];
  const work = function* (): Generator<number | undefined> {
    for (const [i, ms] of steps.entries()) {
      now += ms;
      yield yielding.has(i) ? i : undefined;
    }
  };
  const turns = {
    elapsed: () => (clockReads++, now),
    pause() {
      slices.push(now - sliceStart);
      sliceStart = now;
      return Promise.resolve();
    },
  };
  const yielded: number[] = [];
  for await (const one of inSlices(work(), SLICE_MS, turns)) yielded.push(one);
  return { slices, clockReads, yielded };
}

describe('inSlices', () => {
  it('keeps slices short for steps of any length', async () => {
    for (const ms of [0.001, 0.01, 0.1, 0.5, 1, 2, 3, 4]) {
      const { slices } = await slicesOf(Array<number>(Math.ceil(200 / ms)).fill(ms));
      expect(Math.max(...slices), `steps of ${ms} ms`).toBeLessThan(SLICE_MS);
      expect(slices.length, `steps of ${ms} ms`).toBeGreaterThan(20);
    }
  });

  it('exceeds a slice at most once when steps become longer, and never if the long steps yield', async () => {
    const steps = [...Array<number>(1000).fill(0.005), ...Array<number>(100).fill(2)];
    const longSteps = new Set(steps.flatMap((ms, i) => (ms === 2 ? [i] : [])));
    expect(Math.max(...(await slicesOf(steps, longSteps)).slices)).toBeLessThan(SLICE_MS);
    const { slices } = await slicesOf(steps);
    expect(slices.filter((ms) => ms >= SLICE_MS).length).toBeLessThanOrEqual(1);
  });

  it('reads the clock once in eight short steps', async () => {
    const { clockReads } = await slicesOf(Array<number>(8000).fill(0.005));
    expect(clockReads).toBeLessThan(1000 + 50);
  });

  it('yields the values of the steps in order', async () => {
    const yielding = new Set([0, 3, 4, 99]);
    expect((await slicesOf(Array<number>(100).fill(1), yielding)).yielded).toEqual([...yielding]);
  });
});

describe('backgroundTurn', () => {
  it('waits for one turn, or for several while a task runs in slices', async () => {
    let turns = 0;
    const pause = () => Promise.resolve(void turns++);
    const turnsTaken = async () => {
      turns = 0;
      await backgroundTurn(pause);
      return turns;
    };
    expect(await turnsTaken()).toBe(1);
    const task = inSlices([1, 2], SLICE_MS, { elapsed: () => 0, pause: () => Promise.resolve() });
    await task.next();
    expect(await turnsTaken()).toBe(16);
    await task.return();
    expect(await turnsTaken()).toBe(1);
  });
});

describe('proportionalScheduler', () => {
  it.each([
    [0.1, 1],
    [6, 2],
    [1000, 3],
  ])('with pauses of %d ms, lets slices of 1 ms run for %d ms', async (pauseMs, workMs) => {
    let [now, pauses] = [0, 0];
    const pause = () => {
      now += pauseMs;
      pauses++;
      return Promise.resolve();
    };
    const scheduler = proportionalScheduler({ elapsed: () => now, pause }, 3);
    for (let slice = 0; slice < 60; slice++) {
      now++;
      await scheduler.pause();
    }
    expect(pauses).toBe(60 / workMs);
  });
});
