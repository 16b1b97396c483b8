// To take a row out of its group or join, a ready-made projection calls the program's function again, in a later batch.
// So the function's result must not depend on the batch's time, nor on its random numbers. Reading the clock alone is
// no fault, since libraries do that and discard the value.

import { equalPlain } from '../../codecs/values/equality.js';
import { running, type BatchValues } from '../../platform/runtime/guarded-call.js';
import { refuse } from '../../platform/runtime/guarded-globals.js';
import { guarded } from '../../platform/runtime/purity-guard.js';
import type { Row } from './fold-tables.js';

const EXTREMES: readonly BatchValues[] = [
  { at: 0, random: () => 0 },
  { at: Date.UTC(9000, 0), random: () => 0.999 },
];

/**
 * If the function uses a clock or `Math.random`, it runs again with the extremes of both. Only a result that is the
 * same in all runs is accepted, so each accepted result for a row is the same.
 *
 * @param subject names the function in the error `ImpureFold`
 */
export function independentOfBatch<A>(subject: string, run: (row: Row) => A): (row: Row) => A {
  const advice = `${subject} must give the same result for a row at any time. Store the state in the row, with a timer`;
  return (row) => {
    if (running.call?.batch === undefined) return run(row);
    let used: string | undefined;
    const result = guarded({ onUse: (global) => void (used = global) }, () => run(row));
    const differs = (batch: BatchValues): boolean =>
      !equalPlain(
        result,
        guarded({ batch }, () => run(row)),
      );
    if (used !== undefined && EXTREMES.some(differs)) refuse(used, advice);
    return result;
  };
}
