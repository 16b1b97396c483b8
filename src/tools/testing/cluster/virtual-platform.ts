import { onAbort, platform } from '../../../core/facade.js';
import type { SeededRandom } from './seeded-random.js';
import type { VirtualTimeScheduler } from './virtual-time-scheduler.js';

/**
 * Runs work while the pauses and waits of all stores are in virtual time. Snapshots, folders and effects have them, and
 * in real time they would make each run of a seed another one.
 */
export async function inVirtualTime<A>(
  scheduler: VirtualTimeScheduler,
  random: SeededRandom,
  work: () => Promise<A>,
): Promise<A> {
  const real = { ...platform };
  const wait: typeof platform.wait = (ms, signal) =>
    new Promise((resolve) => {
      if (signal?.aborted === true) return resolve();
      const end = (): void => {
        for (const stop of stops) stop();
        resolve();
      };
      const stops = [scheduler.schedule(ms, end), onAbort(signal, end)];
    });
  const virtual: Partial<typeof platform> = {
    elapsed: () => scheduler.now,
    random: () => random.next(),
    pause: () => wait(0),
    idle: () => wait(1),
    wait,
    after: (ms, target, act) => scheduler.schedule(ms, () => act(target)),
  };
  Object.assign(platform, virtual);
  try {
    return await work();
  } finally {
    Object.assign(platform, real);
  }
}
