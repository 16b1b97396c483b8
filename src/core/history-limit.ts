// A store in memory has the only copy of its log, so it refuses writes before its history fills the heap.
// See docs/design/tables-and-memory.md#the-memory-budget.
// - Once the heap is nearly full, the histories of all such stores may grow by a last `ROOM`, in equal parts.
// - A store warns while it uses its part, and refuses writes beyond it.
// - It accepts them again when `compact` has made its history smaller, or when the heap is no longer nearly full.

import { WeakMembers } from '../platform/collections/weak-members.js';
import { MemoirError } from '../platform/errors.js';
import { platform } from '../platform/platform.js';
import { heapSetting } from '../platform/runtime/heap-limits.js';
import { heap, HEAP_SHARE, knownHeapLimit, mebibytes } from '../platform/runtime/heap.js';
import type { StoreParts } from './store-parts.js';

type LimitedParts = Pick<StoreParts, 'retention' | 'settings' | 'feed'>;

/** A store is checked in steps of this size, so that small ones cost nothing. */
const STEP_BYTES = 2 ** 17;

/** Shares of the heap's limit: the last growth of all histories, and their growth between two readings of the heap. */
const ROOM = 1 / 64;
const READ_EVERY = 1 / 256;

/** A store warns when its history has used this share of its room. */
const WARNING_SHARE = 1 / 4;

/** The wait between the collections that refused writes force, as a multiple of their duration. */
const COLLECTION_GAP = 10;

/** Stands for the last collection in a runtime that does not measure its heap, such as a browser. */
const ESTIMATED = {};

const limits = /* @__PURE__ */ new WeakMembers<HistoryLimit>();
/** What all stores have written since the heap was read. Infinity while it is nearly full, so each step reads it. */
let unreadBytes = 0;

/** Makes a store refuse writes with `HistoryFull` before its history fills the heap. */
export function limitHistory(parts: LimitedParts): void {
  const limit = new HistoryLimit(parts);
  parts.retention.checkHeap = () => limit.check();
  parts.feed.add({ end: () => limits.delete(limit) });
}

class HistoryLimit {
  readonly #parts: LimitedParts;
  /** The memory of all batches so far, at the last check that has passed. */
  #checked = 0;
  /** The last collection, if it has left the heap nearly full. */
  #nearlyFull: object | undefined;
  /** The smallest size of the history with which the heap was nearly full. */
  #fullAt = Infinity;
  #nextCollection = -Infinity;

  constructor(parts: LimitedParts) {
    this.#parts = parts;
  }

  /** @throws `HistoryFull` */
  check(): void {
    const { totalMemory } = this.#parts.retention.versions;
    // A restore begins the count again.
    const written = Math.abs(totalMemory - this.#checked);
    if (written < STEP_BYTES) return;
    limits.add(this);
    unreadBytes += written;
    if (this.#nearlyFull !== undefined || unreadBytes >= READ_EVERY * heap.limit) this.#checkRoom();
    this.#checked = totalMemory;
  }

  #checkRoom(): void {
    const { settings } = this.#parts;
    const share = this.#usedRoom();
    if (share > WARNING_SHARE)
      settings.warn('HeapNearlyFull', { path: 'keep', limit: heap.limit }, () => this.#message('will soon refuse'));
    if (share <= 1) return;
    this.#collectIfDue();
    if (this.#usedRoom() <= 1) return;
    throw new MemoirError('HistoryFull', this.#message('refuses'), { path: 'keep', limit: heap.limit });
  }

  /** Reads the heap, and returns the share of its room that the history has taken. */
  #usedRoom(): number {
    const { retention, settings } = this.#parts;
    // A small window varies in size, but cannot fill the heap.
    const bytes = Math.max(retention.windowBytes, settings.keep === 'all' ? 0 : HEAP_SHARE * heap.limit);
    const isTooLarge = bytes > heap.limit / 2 && knownHeapLimit() === undefined;
    const nearlyFull = isTooLarge ? ESTIMATED : heap.read().nearlyFull;
    unreadBytes = nearlyFull === undefined ? 0 : Infinity;
    if (nearlyFull === undefined) this.#fullAt = Infinity;
    else if (nearlyFull !== this.#nearlyFull && bytes < this.#fullAt) {
      this.#fullAt = bytes;
      this.#nextCollection = -Infinity;
    }
    this.#nearlyFull = nearlyFull;
    return nearlyFull === undefined ? 0 : ((bytes - this.#fullAt) * limits.list().length) / (ROOM * heap.limit);
  }

  /** A program that cannot write may cause no collection, which alone shows the memory that it has freed. */
  #collectIfDue(): void {
    const start = platform.elapsed();
    if (start < this.#nextCollection) return;
    heap.collect();
    const end = platform.elapsed();
    this.#nextCollection = end + COLLECTION_GAP * (end - start);
  }

  #message(refuses: string): string {
    return (
      `the heap of ${mebibytes(heap.limit)} is nearly full, so this store ${refuses} writes. Its history takes up to ` +
      `${mebibytes(this.#parts.retention.windowBytes)}. Delete old batches with \`store.compact(offset)\`, ` +
      `limit them with \`keep: { bytes }\`, store them with \`openStore\`, or raise ${heapSetting()}`
    );
  }
}
