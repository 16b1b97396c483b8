import { platform, type Platform } from '../../../src/platform/platform.js';
import { TestRandom } from '../random/test-random.js';

/**
 * Runs a simulation with clocks and ids that depend only on a seed, so that the seed repeats it on any machine. Each
 * reading advances the time a little, and a wait lasts one turn of the event loop. The timers of `after` never fire.
 */
export async function withSimulatedTime(seed: number, simulate: () => Promise<void>): Promise<void> {
  const random = new TestRandom(seed);
  const stepMs = random.pick([0.01, 0.1, 1]);
  const real = { ...platform };
  let [ms, ids] = [0, 0];
  const elapsed = (): number => (ms += stepMs * random.below(3));
  const clock = (): number => Date.UTC(2026, 0) + Math.floor(elapsed());
  const simulated: Partial<Platform> = {
    elapsed,
    clock,
    steadyClock: clock,
    lineage: () => (++ids).toString(16).padStart(32, 'f'),
    random: () => random.below(1000) / 1000,
    idle: real.pause,
    wait: real.pause,
    after: () => () => undefined,
  };
  Object.assign(platform, simulated);
  try {
    await simulate();
  } finally {
    Object.assign(platform, real);
  }
}
