import type { Steps } from '../../platform/async/steps.js';
import type { LastingRun } from '../definition/pipeline-contract.js';
import type { Check } from './check-input.js';
import { reproducesUpstream, type Comparison } from './compare-projection.js';
import type { Refolded } from './refold.js';

/**
 * Runs a comparison. If the rows of a pipeline are right, the store's transactions continue with the lasting
 * subscription of the comparison, because a new one could not check their first batch.
 */
export function* handingOver<C extends Comparison>(check: Check, compare: (check: Check) => Steps<C>): Steps<C> {
  const { definition, owner, last } = check;
  const newest: { lasting?: LastingRun | undefined; upstream: Refolded['upstream'] } = { upstream: [] };
  const onSearched = (lasting: LastingRun | undefined, upstream: Refolded['upstream']): void => {
    newest.lasting?.run.unsubscribe();
    Object.assign(newest, { lasting, upstream });
  };
  try {
    const comparison = yield* compare({ ...check, onSearched });
    const { lasting } = newest;
    if (lasting === undefined || comparison.skipped !== undefined || comparison.differences.length > 0)
      return comparison;
    // Correct operators may cache rows, so all that they have read must equal the store's.
    const isSame = yield* reproducesUpstream(check, newest);
    if (isSame && owner.hiddenStates.continueWith(definition, lasting, last.offset)) newest.lasting = undefined;
    return comparison;
  } finally {
    newest.lasting?.run.unsubscribe();
  }
}
