import * as fc from 'fast-check';

// Configures the number of runs of each property test, and their seed. By default there are few runs, always with the
// same seed. With MEMOIR_RUNS=1000 there are 1000, with a random seed. fast-check prints the seed of a failure; set
// MEMOIR_SEED to repeat it.

const RUNS = 100;
const QUICK_RUNS = 10;
const QUICK_SEED = 1;
const env = (globalThis as { process?: { env: Record<string, string | undefined> } }).process?.env ?? {};
const configured = Number(env['MEMOIR_RUNS'] ?? QUICK_RUNS);
const seed = env['MEMOIR_SEED'] ?? (env['MEMOIR_RUNS'] === undefined ? QUICK_SEED : undefined);

if (!(configured >= 1)) throw new Error(`MEMOIR_RUNS must be a number from 1, got ${env['MEMOIR_RUNS']}`);
fc.configureGlobal({ numRuns: configured, ...(seed !== undefined && { seed: Number(seed) }) });

/** The number of runs of a slow or fast property: `usual` if MEMOIR_RUNS is 100, and in proportion otherwise. */
export function runs(usual: number): number {
  return Math.ceil((usual * configured) / RUNS);
}
