import { offsetOf, type Position } from '../log/position.js';
import type { AnyBody, AnyTransactOptions } from '../txn/transaction-runner.js';
import type { StoreParts } from './store-parts.js';

/** Implements `with`. */
export function dryRun({ liveQueries, transactions }: StoreParts, body: AnyBody, options: AnyTransactOptions): unknown {
  liveQueries.refuseUntrackedRead();
  return transactions.dryRun(body, options, true);
}

/** Implements `together`. */
export function together<A>({ streams, transactions, feed, retention }: StoreParts, work: () => A): A {
  streams.checkOpen();
  transactions.checkNotNested();
  if (feed.draining) return work();
  try {
    return feed.after(work);
  } finally {
    retention.trim();
  }
}

/** Implements `compact`. */
export function compact({ retention, log, feed }: StoreParts, before: number | Position): void {
  retention.releaseBefore(offsetOf(log, before));
  // Do not trim during delivery. The batches are removed once every listener has received them.
  if (feed.draining) return;
  retention.trim();
  retention.onCompacted?.();
}
