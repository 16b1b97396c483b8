import { settlesWithin } from '../../platform/async/settles-within.js';
import { isTooMuchForHeap } from '../../platform/runtime/heap.js';
import { historyBytes, windowBytes, type EstimatedParts } from './memory-estimate.js';

/** The longest stall, in ms. The work may itself wait for a transaction. */
const STALL_MS_MAX = 1000;

/**
 * A snapshot or an erasure holds all that is written while it runs. If that is too much for the heap, this returns a
 * promise that writers should wait for.
 *
 * @param whenDone returns a promise that settles when the work ends
 */
export function writeStall(parts: EstimatedParts, whenDone: () => Promise<unknown>): Promise<unknown> | undefined {
  const held = historyBytes(parts) - windowBytes(parts);
  return isTooMuchForHeap(held) ? settlesWithin(STALL_MS_MAX, whenDone()) : undefined;
}
