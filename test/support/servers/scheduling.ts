import { onTestFinished, vi } from 'vitest';

import { platform } from '../../../src/platform/platform.js';
import { Scheduler } from '../../../src/web/server/resources/scheduler.js';

export const turn = () => new Promise((resolve) => setImmediate(resolve));

/** Returns a function that waits until no server of this test has a job. */
export function watchJobs(): () => Promise<void> {
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its object below
  const { run } = Scheduler.prototype;
  const jobs = { open: 0 };
  const spy = vi.spyOn(Scheduler.prototype, 'run').mockImplementation(function (this: Scheduler, ...args) {
    jobs.open++;
    return run.apply(this, args).finally(() => jobs.open--);
  });
  onTestFinished(() => spy.mockRestore());
  return async () => {
    do await turn();
    while (jobs.open > 0);
  };
}

/** Makes each reading of the clock take some time, so that work pauses after a known number of steps. */
export function useSteppingClock(stepMs: () => number): void {
  let now = 0;
  const spy = vi.spyOn(platform, 'elapsed').mockImplementation(() => (now += stepMs()));
  onTestFinished(() => spy.mockRestore());
}
