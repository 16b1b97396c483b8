import { offsetOf, type Position } from '../log/position.js';
import { MemoirError } from '../platform/errors.js';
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
export function compact({ retention, past, log, feed }: StoreParts, before: number | Position): void {
  const offset = offsetOf(log, before);
  const { head } = log;
  if (offset > head + 1) {
    const message =
      `compact takes an offset up to ${head + 1}, which removes all history, got ${offset}. To keep the batches ` +
      'after a time, pass `store.asOf(date).offset + 1`';
    throw new MemoirError('OffsetInFuture', message, { requested: offset, head });
  }
  retention.releaseBefore(offset);
  retention.onCompact?.();
  // Do not trim during delivery. The batches are removed once every listener has received them.
  if (feed.draining) return;
  retention.trim();
  past.trim?.();
}
