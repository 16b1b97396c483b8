import { oldEventsOf } from '../../features/events/old-events.js';
import type { Loader } from '../../features/past-states/loading.js';
import { oldBatchesOf } from '../../features/past-states/old-batches.js';
import type { AnyTransactOptions } from '../../txn/transaction-runner.js';
import type { FullParts } from '../full-parts.js';

/** Loads the old events and batches of a transaction. Undefined if it cannot miss any. */
export function loaderOf(parts: FullParts, options: AnyTransactOptions | undefined): Loader | undefined {
  const events = oldEventsOf(parts);
  const batches = oldBatchesOf(parts, options);
  if (events === undefined || batches === undefined) return events ?? batches;
  return {
    attempt: (work) => batches.attempt(() => events.attempt(work)),
    release() {
      batches.release();
      events.release();
    },
  };
}
