// Refuses a transaction before it fills the heap. Estimates only decide when the heap is measured, so a transaction
// that fits is never refused. See docs/design/tables-and-memory.md#the-memory-budget.
//
// A single large transaction can fill the heap, so memoir measures the heap while such a transaction grows. If there is
// no room left for the commit, the transaction fails with the reason `TransactionTooLarge`, even if its function
// catches the error. This check does not apply to deletions, or to the writes of projections. It also skips the
// commands of a `createFsm` state machine, which must not fail on one machine and succeed on another that has more free
// memory.

import { MemoirError } from '../platform/errors.js';
import { heapSetting } from '../platform/runtime/heap-limits.js';
import { heap, mebibytes } from '../platform/runtime/heap.js';

/** The memory of a written row, an event or the name of a sequence, besides its content. */
export const WRITE_BYTES = 200;

/** What the commit allocates for each of these. */
const COMMIT_BYTES = 300;

/** A transaction gets no guard until it has written this many bytes. */
export const UNGUARDED_BYTES = 2 ** 20;

/** Shares of the heap's limit: a transaction that is never refused, and its growth between two measurements. */
const SMALL = 1 / 32;
const STEP = 1 / 256;

/** The size at which a transaction of this size is checked again. */
export function nextCheck(bytes: number): number {
  return bytes + STEP * heap.limit;
}

/** Returns an error unless the heap has room to commit a transaction that has written this much. */
export function heapRefusal(bytes: number, writes: number): MemoirError | undefined {
  if (bytes < SMALL * heap.limit || heap.hasRoomFor(COMMIT_BYTES * writes)) return undefined;
  const message =
    `the transaction does not fit into the heap of ${mebibytes(heap.limit)}, after ${writes} rows, events and names ` +
    `of sequences: split it, or raise ${heapSetting()}`;
  return new MemoirError('BatchTooLarge', message, { reason: 'TransactionTooLarge', limit: heap.limit });
}
