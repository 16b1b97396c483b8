import type { Feature } from './feature.js';
import { isObject, Mismatch } from './match.js';
import { patience } from './outcome.js';
import { runProgram, type Failure, type Program } from './program.js';

const SHRINK_MS = 60_000;

/** Removes steps, statements and features for as long as the program fails in the same way, for up to a minute. */
export async function shrink(all: readonly Feature[], failure: Failure): Promise<Failure> {
  const end = performance.now() + SHRINK_MS;
  const usual = patience.ms;
  // A program that hangs would leave time for three attempts.
  if (String(failure.error).includes(': does not ')) patience.ms = 1000;
  let best = failure;
  for (let hasShrunk = true; hasShrunk;) {
    hasShrunk = false;
    for (let i = 0, candidates = smaller(best.program); i < candidates.length && performance.now() < end; i++) {
      const found = await runProgram(all, candidates[i]!);
      if (found === undefined || subjectOf(found) !== subjectOf(failure)) continue;
      [best, candidates, hasShrunk] = [found, smaller(found.program), true];
      i--;
    }
  }
  patience.ms = usual;
  return best;
}

export const subjectOf = ({ error }: Failure): string =>
  error instanceof Mismatch ? error.subject : String(error).replaceAll(/\d+/g, '');

function smaller(program: Program): Program[] {
  const { features, steps } = program;
  const entries = Object.entries(features);
  const withoutSteps = (count: number): Program[] =>
    Array.from({ length: steps.length / count }, (_, i) => ({ ...program, steps: steps.toSpliced(i * count, count) }));
  return [
    ...withoutSteps(8),
    // The first feature has the tables.
    ...entries.slice(1).map((one) => ({ ...program, features: Object.fromEntries(entries.filter((e) => e !== one)) })),
    ...withoutSteps(1),
    ...steps.flatMap(([name, args], i) =>
      withShorterList(args).map((less) => ({ ...program, steps: steps.with(i, [name, less]) })),
    ),
  ];
}

/** The arguments without one element of one of their lists, in all ways. */
function withShorterList(args: unknown): object[] {
  if (!isObject(args)) return [];
  return Object.entries(args).flatMap(([name, list]) =>
    Array.isArray(list) ? list.map((_, i) => ({ ...args, [name]: list.toSpliced(i, 1) })) : [],
  );
}
