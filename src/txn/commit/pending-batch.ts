import type { AnyBatch } from '../../log/batch.js';
import type { BatchFormat } from '../../log/format/batch-schema.js';
import type { MemoirError } from '../../platform/errors.js';
import { abortedError, commitError } from './commit-errors.js';

/** A batch that is not durable yet. */
export interface PendingBatch {
  readonly batch: AnyBatch;
  readonly version: number;
  /** The approximate size of its rows and events. */
  readonly bytes: number;
  readonly body: Uint8Array;
  readonly written: BatchFormat;
}

/** A caller that waits for the batches up to an offset. */
export interface Waiter {
  readonly offset: number;
  /** True if the batch at the offset is the caller's own. */
  readonly own: boolean;
  readonly resolve: () => void;
  readonly reject: (error: MemoirError) => void;
}

/** Rejects the callers of a group that has failed with the log's error, and the others with `Aborted`. */
export function rejectWaiters(waiters: readonly Waiter[], group: readonly PendingBatch[], failure: MemoirError): void {
  const first = group[0]?.batch.offset ?? 0;
  for (const { offset, own, reject } of waiters) {
    const found = own ? group[offset - first] : undefined;
    reject(found === undefined ? abortedError(failure) : commitError(found.batch, failure));
  }
}
