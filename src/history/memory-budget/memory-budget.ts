// One memory budget for the default windows of all stores. See docs/design/tables-and-memory.md#the-memory-budget.
// - Windows that only cache a log on disk always share 32 MiB, or a fixed fraction of a small heap's limit.
// - Other windows have no limit in bytes until the heap is nearly full.
// - A store in memory has no window: it keeps its log, and `history-limit.ts` refuses its writes.
// - Each full GC that leaves the heap nearly full lowers the budget. It grows again while half of the heap is free.
// - Each such GC also empties the caches of all stores, at the next check or read of the past.
//   See src/log/README.md#counted-memory.
// - States that would nearly fill the heap after a restart only cause a warning.
//
// The budget does not bound everything:
//
// - A store in memory cannot slow down its writers, so a slow snapshot or erasure holds whatever they write.
// - A command of `createFsm` and a fold hold all their rows, and a batch is decoded whole.
// - A node's copy of the leader's history needs a second copy of the state.
// - Some operations need a second copy of the rows. Leave room for it if you restore a snapshot, run a data upgrade,
//   rebuild a projection or call `check()`.
// - An erasure and a read of the distant past hold a snapshot's bytes outside the heap.
// - Runtimes without `v8.GCProfiler` cannot measure the heap, so their windows do not shrink, and in a browser a store
//   in memory refuses writes at an estimated 1 GiB of history.
// - Calls that you do not await keep their arguments in memory. In a loop that writes many rows, await each transaction
//   or each group of transactions.

import type { MemoryUsage } from '../../log/retention/memory-usage.js';
import { WeakMembers } from '../../platform/collections/weak-members.js';
import { readHeapLimits } from '../../platform/runtime/heap-limits.js';
import { heap, HEAP_SHARE, type HeapReading } from '../../platform/runtime/heap.js';
import { loadedHeapBytes } from './memory-estimate.js';
import { warnOfFullHeap, warnOfFullRestart, warnOfReducedWindow } from './memory-warnings.js';
import { shrinkWindow, windowKind, type BudgetParts, type WindowKind } from './store-window.js';

/** Shares of the heap's limit: the smallest budget, and what the stores write between two checks. */
const SHARE_MIN = 1 / 128;
const CHECK_EVERY = 1 / 256;

/** The budget of the windows that only cache a log on disk. */
const CACHE_BYTES_MAX = 2 ** 25;
/** Windows exceed their budget until the next check, so a large heap must not make the checks rare. */
const UNCHECKED_BYTES_MAX = 2 ** 22;

export class MemoryBudget {
  readonly stores = new WeakMembers<BudgetParts>();
  #bytes = Infinity;
  /** The bytes of the batches since the last check. */
  #written = 0;
  /** The bytes that the stores can write until their states are estimated again, which samples every table. */
  #untilEstimate = 0;
  #handled: HeapReading['nearlyFull'];
  /** The memory usage of the stores that have cached something. They need not have written anything. */
  readonly #caching = new WeakMembers<MemoryUsage>();
  #releasedFor: HeapReading['nearlyFull'];

  /** Counts new batches of a store. */
  charge(store: BudgetParts, bytes: number): void {
    this.stores.add(store);
    this.#written += bytes;
    if (this.#written >= Math.min(UNCHECKED_BYTES_MAX, CHECK_EVERY * heap.limit)) this.#check();
  }

  /** Call before a read adds to a cache. It shrinks no window, since the reader may be using it. */
  beforeCaching(usage: MemoryUsage): void {
    this.#caching.add(usage);
    this.#releaseCaches(heap.read().nearlyFull);
  }

  #releaseCaches(nearlyFull: HeapReading['nearlyFull']): void {
    if (nearlyFull === undefined || nearlyFull === this.#releasedFor) return;
    this.#releasedFor = nearlyFull;
    for (const usage of this.#caching.list()) usage.release();
    for (const { retained } of this.stores.list()) retained.usage.release();
  }

  #check(): void {
    const { limit } = heap;
    const { used, nearlyFull } = heap.read();
    const stores = this.stores.list();
    const isNewlyFull = nearlyFull !== undefined && nearlyFull !== this.#handled;
    const share = HEAP_SHARE * limit;
    if (isNewlyFull) this.#bytes = Math.max(SHARE_MIN * limit, Math.min(share, this.#bytes / 4));
    else if (used < limit / 2) this.#bytes += this.#written;
    this.#handled = nearlyFull;
    this.#untilEstimate -= this.#written;
    this.#written = 0;
    this.#releaseCaches(nearlyFull);
    shrinkWindows(stores, 'cache', Math.min(CACHE_BYTES_MAX, share, this.#bytes));
    const reduced = shrinkWindows(stores, 'history', this.#bytes);
    if (isNewlyFull) warnOfFullHeap(stores, nearlyFull.live, reduced.length > 0);
    for (const store of reduced) warnOfReducedWindow(store);
    if (nearlyFull === undefined && this.#untilEstimate <= 0) this.#checkRestart(stores);
  }

  #checkRestart(stores: readonly BudgetParts[]): void {
    const stored = stores.filter(({ settings }) => settings.isStored);
    const sizes = stored.map((store) => ({ store, bytes: loadedHeapBytes(store) })).sort((a, b) => b.bytes - a.bytes);
    const total = sizes.reduce((sum, { bytes }) => sum + bytes, 0);
    const room = readHeapLimits().nearlyFull - total;
    // States grow about as fast as their batches. Half of the room allows for errors in both estimates.
    this.#untilEstimate = room > 0 ? room / 2 : HEAP_SHARE * heap.limit;
    if (room <= 0) warnOfFullRestart(sizes[0]!.store, total);
  }
}

/** Small windows stay whole, and large ones get equal shares of the rest. Returns the stores that lose batches. */
function shrinkWindows(stores: readonly BudgetParts[], kind: WindowKind, budget: number): readonly BudgetParts[] {
  const windows = stores.filter((one) => windowKind(one) === kind);
  windows.sort((a, b) => a.retention.windowBytes - b.retention.windowBytes);
  const shrunk: BudgetParts[] = [];
  let left = budget;
  for (const [i, store] of windows.entries()) {
    const bytes = Math.min(store.retention.windowBytes, left / (windows.length - i));
    left -= bytes;
    if (shrinkWindow(store, bytes)) shrunk.push(store);
  }
  // A store removes the marked batches with its next commit, or when it is idle.
  for (const { retention } of shrunk) retention.startMaintenance();
  return shrunk;
}
