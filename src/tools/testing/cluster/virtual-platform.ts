import { onAbort, platform } from '../../../core/facade.js';
import type { SeededRandom } from './seeded-random.js';
import type { VirtualTimeScheduler } from './virtual-time-scheduler.js';

/**
 * Runs `work` with the pauses and waits of all stores in virtual time. Snapshots, folders and effects use such waits,
 * and in real time they would make runs with the same seed differ.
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
