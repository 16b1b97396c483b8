// To take a row out of its group or join, a ready-made projection calls the program's function again, in a later batch.
// So the function's result must not depend on the batch's time, nor on its random numbers. Reading the clock alone is
// no fault, since libraries do that and discard the value.

import { equalPlain } from '../../codecs/values/equality.js';
import { FAR_AHEAD, LONG_AGO, running, type BatchValues } from '../../platform/runtime/guarded-call.js';
import { refuse } from '../../platform/runtime/guarded-globals.js';
import { guarded } from '../../platform/runtime/purity-guard.js';
import type { Row } from './fold-tables.js';

/**
 * If the function uses a clock or `Math.random`, it runs again with the extremes of both. Only a result that is the
 * same in all runs is accepted, so each accepted result for a row is the same.
 *
 * @param subject names the function in the error `ImpureFold`
 */
export function independentOfBatch<R extends readonly Row[], A>(
  subject: string,
  run: (...rows: R) => A,
): (...rows: R) => A {
  const advice = `${subject} must give the same result for a row at any time. Store the state in the row, with a timer`;
  return (...rows) => {
    if (running.call?.batch === undefined) return run(...rows);
    let used: string | undefined;
    const result = guarded({ onUse: (global) => void (used = global) }, () => run(...rows));
    const differs = (batch: BatchValues): boolean =>
      !equalPlain(
        result,
        guarded({ batch }, () => run(...rows)),
      );
    if (used !== undefined && [LONG_AGO, FAR_AHEAD].some(differs)) refuse(used, advice);
    return result;
  };
}
