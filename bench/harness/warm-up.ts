// bench/peers/go/warm_up.go has the same rule for the peers in Go.

/** The time per operation of each workload of a pass, by name. */
export type Times = Readonly<Record<string, number>>;

/** V8 compiles some functions again when a program opens its second store. */
const PASSES_MIN = 2;
export const PASSES_MAX = 10;
const SECONDS_MAX = 4;

/** A workload is steady when none of its last `RECENT` passes took less than `GAIN` times its earlier best. */
const RECENT = 2;
const GAIN = 0.9;

/** Repeats a pass until the rate of each workload in it is steady, or the passes or the seconds are used up. */
export async function warmUp(pass: () => Promise<Times>, secondsMax = SECONDS_MAX): Promise<void> {
  const end = performance.now() + secondsMax * 1000;
  const passes: Times[] = [];
  while (passes.length < PASSES_MIN) passes.push(await pass());
  while (!isSteady(passes) && passes.length < PASSES_MAX && performance.now() < end) passes.push(await pass());
}

function isSteady(passes: readonly Times[]): boolean {
  if (passes.length <= RECENT) return false;
  return Object.keys(passes[0]!).every((name) => {
    const times = passes.map((pass) => pass[name]!);
    return Math.min(...times.slice(-RECENT)) >= GAIN * Math.min(...times.slice(0, -RECENT));
  });
}
