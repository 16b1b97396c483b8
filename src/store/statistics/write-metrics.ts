import { LogMoved } from '../../log/stored/log-moved.js';
import { DurationHistogram } from '../../platform/collections/duration-histogram.js';
import { MemoirError } from '../../platform/errors.js';

/** How long transactions take, and why some were refused. */
export class WriteMetrics {
  /** The times from the call of `transact` to its end, without the transactions that failed. */
  readonly durations = new DurationHistogram();
  /** How long the log takes to make batches durable; undefined for a log in memory. */
  syncs: DurationHistogram | undefined;
  /** The number of failed transactions for each error code; `other` for errors that are not of memoir. */
  readonly refused = new Map<string, number>();

  countError(error: unknown): void {
    // Do not count `LogMoved`: the transaction is retried, unless it fails for another reason.
    if (error instanceof LogMoved) return;
    const code = error instanceof MemoirError ? error.code : 'other';
    this.refused.set(code, (this.refused.get(code) ?? 0) + 1);
  }
}
