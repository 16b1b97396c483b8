import { isDeepStrictEqual } from 'node:util';

import type { History, Step } from './history.js';

/** Removes steps and statements from a failing history as long as it still fails. */
export async function shrink(failing: History, fails: (history: History) => Promise<boolean>): Promise<History> {
  let smallest = failing;
  for (let smaller = true; smaller;) {
    smaller = false;
    for (const candidate of shorter(smallest)) {
      if (!(await fails(candidate))) continue;
      smallest = candidate;
      smaller = true;
      break;
    }
  }
  return smallest;
}

/** The history without some consecutive steps or statements, starting with the longest ranges. */
function* shorter({ keep, steps }: History): Generator<History> {
  for (const rest of without(steps)) yield { keep, steps: rest };
  for (const [at, step] of steps.entries()) {
    if (step.do !== 'transact') continue;
    for (const statements of without(step.statements)) {
      yield { keep, steps: steps.with(at, { ...step, statements } satisfies Step) };
    }
  }
}

function* without<A>(list: readonly A[]): Generator<A[]> {
  for (let length = list.length; length >= 1; length = Math.floor(length / 2)) {
    for (let at = 0; at < list.length; at += length) yield list.toSpliced(at, length);
  }
}

/** Describes the first difference of two results, with complete rows. */
export function firstDifference(ours: unknown, theirs: unknown, path = ''): string | undefined {
  if (isDeepStrictEqual(ours, theirs)) return undefined;
  if (isTree(ours) && isTree(theirs)) {
    for (const key of new Set([...Object.keys(ours), ...Object.keys(theirs)])) {
      const difference = firstDifference(ours[key], theirs[key], `${path}.${key}`);
      if (difference !== undefined) return difference;
    }
  }
  return `at ${path.slice(1)}:\n  memoir   ${JSON.stringify(ours)}\n  go-memdb ${JSON.stringify(theirs)}`;
}

/** An array, or the result of a transaction. */
function isTree(value: unknown): value is Readonly<Record<string, unknown>> {
  return Array.isArray(value) || (typeof value === 'object' && value !== null && 'results' in value);
}
