import { EntryArray } from '../tree/entry-array.js';

/** Initial capacity: most indexes remove few entries. Each further chunk doubles the capacity … */
const CAPACITY_MIN = 8;

/** … up to this. */
const CAPACITY_MAX = 4096;

/** A chunk of removed entries, in columns; those from `start` to `end` are in use. */
class RemovalChunk<S> {
  /** The entries as they were in the tree, except that `ref` is the slot. */
  readonly entries: EntryArray;
  readonly sources: (S | undefined)[] = [];
  /** Two per entry: the versions at which it was removed and at which its last row was written. */
  readonly times: Float64Array;
  start = 0;
  end = 0;

  constructor(readonly capacity: number) {
    this.entries = new EntryArray(capacity);
    this.times = new Float64Array(2 * capacity);
  }

  get bytes(): number {
    return this.entries.bytes + this.times.byteLength + 8 * this.sources.length;
  }

  /** True if some version sees the entry. */
  isVisible(at: number): boolean {
    return this.entries.addedAt(at) < this.times[2 * at]!;
  }
}

/**
 * Entries that an index has removed, in the order of removal, until someone reads the history. Entries added and
 * removed at the same version are included only for undo: no version sees them. Chunks are reused and keep the numbers
 * that entries had in the tree: most entries are never read, and none needs its key prefix computed again.
 */
export class RemovalQueue<S> {
  /** Oldest first. Only a single chunk may be empty. */
  readonly #chunks = [new RemovalChunk<S>(CAPACITY_MIN)];
  /** The full-size chunk that was emptied last, for reuse. */
  #spare: RemovalChunk<S> | undefined;
  #length = 0;
  #visible = 0;

  /** The number of entries that some version sees. */
  get visible(): number {
    return this.#visible;
  }

  get length(): number {
    return this.#length;
  }

  get bytes(): number {
    return this.#chunks.reduce((sum, chunk) => sum + chunk.bytes, this.#spare?.bytes ?? 0);
  }

  /** When the oldest entry was removed; Infinity if there is none. */
  get firstRemoved(): number {
    const { times, start } = this.#chunks[0]!;
    return this.#length === 0 ? Infinity : times[2 * start]!;
  }

  /** @param entry contains the removed entry at index 0 */
  push(source: S, slot: number, entry: EntryArray, removed: number, since: number): void {
    let chunk = this.#chunks.at(-1)!;
    if (chunk.end === chunk.capacity) {
      chunk = this.#newChunk(chunk.capacity);
      this.#chunks.push(chunk);
    }
    const at = chunk.end++;
    chunk.entries.copyAs(slot, entry, 0, at);
    chunk.sources[at] = source;
    chunk.times[2 * at] = removed;
    chunk.times[2 * at + 1] = since;
    this.#length++;
    if (chunk.isVisible(at)) this.#visible++;
  }

  /** Removes the newest entry, and returns the version at which it was added. */
  pop(): number {
    const chunk = this.#chunks.at(-1)!;
    const at = --chunk.end;
    if (chunk.isVisible(at)) this.#visible--;
    chunk.sources[at] = undefined;
    this.#length--;
    if (chunk.end === chunk.start) this.#release(this.#chunks.length - 1);
    return chunk.entries.addedAt(at);
  }

  /** Drops entries that no version from `floor` on sees. */
  drop(floor: number): void {
    while (this.firstRemoved <= floor) {
      const chunk = this.#chunks[0]!;
      const at = chunk.start++;
      if (chunk.isVisible(at)) this.#visible--;
      chunk.sources[at] = undefined;
      this.#length--;
      if (chunk.start === chunk.end) this.#release(0);
    }
  }

  /** Removes the oldest chunk and passes its entries to `consume`, oldest first; the `ref` in `entries` is the slot. */
  drain(consume: (source: S, entries: EntryArray, at: number, removed: number, since: number) => void): void {
    const chunk = this.#chunks[0]!;
    this.#passAll(chunk, consume);
    this.#length -= chunk.end - chunk.start;
    this.#release(0);
  }

  // The loop has its own method: V8 optimises a long loop as it runs, and would deoptimise at any code after it.
  #passAll(chunk: RemovalChunk<S>, consume: Parameters<this['drain']>[0]): void {
    for (let at = chunk.start; at < chunk.end; at++) {
      if (chunk.isVisible(at)) this.#visible--;
      consume(chunk.sources[at]!, chunk.entries, at, chunk.times[2 * at]!, chunk.times[2 * at + 1]!);
      chunk.sources[at] = undefined;
    }
  }

  /** Frees large chunks if the queue is empty, for example after a large transaction was rolled back. */
  releaseMemory(): void {
    if (this.#length > 0) return;
    this.#spare = undefined;
    if (this.#chunks[0]!.capacity === CAPACITY_MAX) this.#chunks[0] = new RemovalChunk(CAPACITY_MIN);
  }

  /** Oldest first. */
  get chunks(): readonly RemovalChunk<S>[] {
    return this.#chunks;
  }

  #newChunk(before: number): RemovalChunk<S> {
    const spare = this.#spare;
    this.#spare = undefined;
    return spare ?? new RemovalChunk(Math.min(2 * before, CAPACITY_MAX));
  }

  /** Removes an empty chunk, unless it is the only one. */
  #release(index: number): void {
    const chunk = this.#chunks[index]!;
    chunk.start = chunk.end = 0;
    if (this.#chunks.length === 1) return;
    this.#chunks.splice(index, 1);
    if (chunk.capacity === CAPACITY_MAX) this.#spare = chunk;
  }
}
