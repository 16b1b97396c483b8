import { settlesWithin } from '../../platform/async/settles-within.js';
import { isTooMuchForHeap } from '../../platform/runtime/heap.js';
import { historyBytes, type EstimatedParts } from './memory-estimate.js';

/** The longest write stall, in ms. It is bounded because the awaited work may itself wait for a transaction. */
const STALL_MS_MAX = 1000;

/**
 * A snapshot or an erasure pins all batches that are written while it runs. If they take too much of the heap, this
 * returns a promise that writers should wait for.
 *
 * @param whenDone returns a promise that settles when the work ends
 */
export function writeStall(parts: EstimatedParts, whenDone: () => Promise<unknown>): Promise<unknown> | undefined {
  const held = historyBytes(parts) - parts.retention.windowBytes;
  return isTooMuchForHeap(held) ? settlesWithin(STALL_MS_MAX, whenDone()) : undefined;
}
