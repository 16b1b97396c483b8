import { offsetOf, TIME_MIN, type Position } from '../log/position.js';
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
export function compact({ retention, log, feed }: StoreParts, before: number | Position): void {
  const offset = offsetOf(log, before);
  // Any offset after the head removes all history. A caller who passes an earlier time expects to keep some.
  if (offset > Math.max(TIME_MIN, log.head + 1) && offset < log.lastAt)
    throw new MemoirError('OffsetInFuture', `compact takes an offset, but got a time in milliseconds: ${offset}`, {
      requested: offset,
      head: log.head,
    });
  retention.releaseBefore(offset);
  // Do not trim during delivery. The batches are removed once every listener has received them.
  if (feed.draining) return;
  retention.trim();
  retention.onCompacted?.();
}
