import { vi } from 'vitest';

import { platform } from '../../../src/platform/platform.js';

/** Ends each slice when it first checks the clock. */
export const SHORT_SLICES = { budgetMs: Number.MIN_VALUE };

const pauses: (() => void)[] = [];

/** Makes background work pause after each slice until `runNextSlices` is called. Ends when mocks are restored. */
export function pauseBetweenSlices(): void {
  vi.spyOn(platform, 'pause').mockImplementation(() => new Promise((resolve) => void pauses.push(resolve)));
}

/** Runs one slice of each paused task. */
export async function runNextSlices(): Promise<void> {
  for (const end of pauses.splice(0)) end();
  for (let i = 0; i < 10; i++) await Promise.resolve();
}

export const pausedTasks = (): number => pauses.length;

/** Runs slices until a task is settled. */
export async function runToEnd<A>(task: Promise<A>): Promise<A> {
  const state = { isRunning: true };
  const end = (): void => void (state.isRunning = false);
  task.then(end, end);
  while (state.isRunning) await runNextSlices();
  return task;
}
