import { grown, type EntryArray } from '../tree/entry-array.js';
import { EntryBuffer } from '../tree/entry-buffer.js';

/** A larger capacity, which a large transaction needed, is released afterwards. */
const CAPACITY_KEPT = 2 ** 15;

const CAPACITY_MIN = 32;

/** Removed entries about to be written to a partition, in the order of removal. */
export class PartitionBuffer<S> {
  /** The entries as they were in the tree, except that `ref` is the index in this buffer. */
  readonly entries = new EntryBuffer();
  slots = new Int32Array(CAPACITY_MIN);
  removed = new Float64Array(CAPACITY_MIN);
  since = new Float64Array(CAPACITY_MIN);
  sources: S[] = [];

  get count(): number {
    return this.sources.length;
  }

  push(source: S, entries: EntryArray, at: number, removed: number, since: number): void {
    const to = this.sources.push(source) - 1;
    if (to === this.removed.length) this.#grow(to * 2);
    this.entries.addFrom(entries, at, to);
    this.slots[to] = entries.refs[at]!;
    this.removed[to] = removed;
    this.since[to] = since;
  }

  clear(): void {
    this.sources = [];
    this.entries.clear(CAPACITY_KEPT);
    if (this.removed.length <= CAPACITY_KEPT) return;
    this.slots = new Int32Array(CAPACITY_MIN);
    this.removed = new Float64Array(CAPACITY_MIN);
    this.since = new Float64Array(CAPACITY_MIN);
  }

  #grow(capacity: number): void {
    this.slots = grown(this.slots, new Int32Array(capacity));
    this.removed = grown(this.removed, new Float64Array(capacity));
    this.since = grown(this.since, new Float64Array(capacity));
  }
}
