import { onTestFinished, vi } from 'vitest';

/** Tracks the timers of a test. Returns a function that lists those that keep the process alive, by their stacks. */
export function trackTimers(): () => string[] {
  const { setTimeout: start, clearTimeout: clear } = globalThis;
  const stacks = new Map<NodeJS.Timeout, string>();
  vi.stubGlobal('setTimeout', (act: () => void, ms: number) => {
    const timer = start(() => {
      stacks.delete(timer);
      act();
    }, ms);
    stacks.set(timer, new Error(`a timer of ${ms} ms`).stack!);
    return timer;
  });
  vi.stubGlobal('clearTimeout', (timer: NodeJS.Timeout) => {
    stacks.delete(timer);
    clear(timer);
  });
  onTestFinished(() => void vi.unstubAllGlobals());
  return () => [...stacks].filter(([timer]) => timer.hasRef()).map(([, stack]) => stack);
}
