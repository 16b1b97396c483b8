// The scrub's search for state in the operators of a pipeline. If it finds none, and the rows are right, transactions
// continue with its second subscription. A new one could not check their first batch.

import type { Steps } from '../../platform/async/steps.js';
import type { MemoirError } from '../../platform/errors.js';
import type { Upstream } from '../chains/upstream.js';
import type { LastingRun } from '../definition/pipeline-contract.js';
import type { Check } from './check-input.js';
import { compareProjection, reproducesUpstream, type Comparison } from './compare-projection.js';

/** As `compareProjection`, but hidden state makes the store refuse reads. */
export function* compareAndSearch(check: Check): Steps<Comparison & { readonly hasHiddenState: boolean }> {
  const { definition, owner, log, last } = check;
  const { hiddenStates } = owner;
  // Another process may record a later batch meanwhile.
  const wasRecorded = hiddenStates.isRecorded(definition);
  let hasHiddenState = false as boolean;
  const newest: { lasting?: LastingRun | undefined; upstream?: Upstream | undefined } = {};
  const onFound = (error: MemoirError): void => {
    hasHiddenState = true;
    hiddenStates.refuseReads(error);
  };
  const onSearched = (lasting: LastingRun | undefined, upstream: Upstream | undefined): void => {
    newest.lasting?.run.unsubscribe();
    Object.assign(newest, { lasting, upstream });
  };
  try {
    const comparison = yield* compareProjection({ ...check, search: { isExhaustive: false, onFound }, onSearched });
    if (hasHiddenState || comparison.skipped !== undefined) return { ...comparison, hasHiddenState };
    if (wasRecorded && log.floor === 1) hiddenStates.acquit(definition);
    // Correct operators may cache rows, so all that they have read must equal the store's.
    const { lasting } = newest;
    const isSame = lasting && comparison.differences.length === 0 && (yield* reproducesUpstream(check, newest));
    if (isSame === true && hiddenStates.continueWith(definition, lasting, last.offset)) newest.lasting = undefined;
    return { ...comparison, hasHiddenState };
  } finally {
    newest.lasting?.run.unsubscribe();
  }
}
