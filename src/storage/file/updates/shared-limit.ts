import { WeakMembers } from '../../../platform/collections/weak-members.js';
import { heap } from '../../../platform/runtime/heap.js';

export interface Cache {
  readonly bytes: number;
  clear(): void;
}

/** The caches are counted again when they have grown by this share of their limit. */
const CHECK_EVERY = 1 / 16;

/** One limit for all caches of a kind in the process. Beyond it, the largest ones are emptied. */
export class SharedLimit {
  readonly #caches = new WeakMembers<Cache>();
  readonly #bytesMax: number;
  readonly #heapShare: number;
  #added = 0;

  /** @param heapShare lowers the limit in a process with little memory */
  constructor(bytesMax: number, heapShare: number) {
    this.#bytesMax = bytesMax;
    this.#heapShare = heapShare;
  }

  /** Call before a cache grows, since it may be emptied. */
  charge(cache: Cache, bytes: number): void {
    const limit = Math.min(this.#bytesMax, this.#heapShare * heap.limit);
    this.#caches.add(cache);
    this.#added += bytes;
    if (this.#added < CHECK_EVERY * limit) return;
    this.#added = 0;
    let total = 0;
    for (const one of this.#caches.list().sort((a, b) => a.bytes - b.bytes)) {
      total += one.bytes;
      if (total > limit) one.clear();
    }
  }
}
