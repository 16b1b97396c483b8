import { ADDED, ENTRY_BITS, grown } from '../tree/entry-array.js';
import { PREFIX_WORDS } from '../tree/key-prefix.js';
import type { PartitionBuffer } from './partition-buffer.js';

export const LEAF_MAX = 256;

/**
 * Columnar storage for removed index entries. A scan for visible entries mostly reads only `lifetimes`, sequentially,
 * and the columns of the entries that it returns are contiguous too.
 */
export class EntryColumns {
  /** Three numbers per entry: the prefix of its key. */
  prefixes: Float64Array;
  /** Two numbers per entry: the versions at which it was added and removed. */
  lifetimes: Float64Array;
  /** The version at which the entry's last row was written, which may be later than the entry was added. */
  since: Float64Array;
  slots: Int32Array;

  constructor(capacity: number) {
    this.prefixes = new Float64Array(PREFIX_WORDS * capacity);
    this.lifetimes = new Float64Array(2 * capacity);
    this.since = new Float64Array(capacity);
    this.slots = new Int32Array(capacity);
  }

  get capacity(): number {
    return this.slots.length;
  }

  grow(capacity: number): void {
    this.prefixes = grown(this.prefixes, new Float64Array(PREFIX_WORDS * capacity));
    this.lifetimes = grown(this.lifetimes, new Float64Array(2 * capacity));
    this.since = grown(this.since, new Float64Array(capacity));
    this.slots = grown(this.slots, new Int32Array(capacity));
  }

  copy({ prefixes, lifetimes, since, slots }: EntryColumns, from: number, to: number): void {
    this.prefixes[PREFIX_WORDS * to] = prefixes[PREFIX_WORDS * from]!;
    this.prefixes[PREFIX_WORDS * to + 1] = prefixes[PREFIX_WORDS * from + 1]!;
    this.prefixes[PREFIX_WORDS * to + 2] = prefixes[PREFIX_WORDS * from + 2]!;
    this.lifetimes[2 * to] = lifetimes[2 * from]!;
    this.lifetimes[2 * to + 1] = lifetimes[2 * from + 1]!;
    this.since[to] = since[from]!;
    this.slots[to] = slots[from]!;
  }
}

/** A scratch buffer for reordering the entries of a leaf. */
const moved = new EntryColumns(LEAF_MAX);

/** A leaf of a history partition. Its entries are in key order, except for those appended last. */
export class HistoryLeaf<S> {
  count = 0;
  /** The number of leading entries that are sorted. Except in the first leaf, entry 0 always has the lowest key. */
  sorted = 0;
  /** What the full key of each entry is read from. */
  sources: S[] = [];

  /**
   * @param columns shared by several leaves, since one large array is allocated in a fifth of the time of small ones
   * @param start where the leaf begins in them
   */
  constructor(
    readonly columns: EntryColumns,
    readonly start: number,
  ) {}

  /** Ensures capacity for `count` entries. Only the first leaf of a partition is small at first. */
  reserve(count: number): void {
    const { capacity } = this.columns;
    if (this.start + count > capacity) this.columns.grow(Math.min(LEAF_MAX, Math.max(count, 2 * capacity)));
  }

  /** Appends an entry from a buffer. There must be capacity for it. */
  append({ entries, slots, removed, since, sources }: PartitionBuffer<S>, at: number): void {
    const { numbers } = entries.chunkOf(at);
    const first = entries.indexInChunk(at) << ENTRY_BITS;
    const { columns } = this;
    const to = this.start + this.count++;
    columns.prefixes[PREFIX_WORDS * to] = numbers[first]!;
    columns.prefixes[PREFIX_WORDS * to + 1] = numbers[first + 1]!;
    columns.prefixes[PREFIX_WORDS * to + 2] = numbers[first + 2]!;
    columns.lifetimes[2 * to] = numbers[first + ADDED]!;
    columns.lifetimes[2 * to + 1] = removed[at]!;
    columns.since[to] = since[at]!;
    columns.slots[to] = slots[at]!;
    this.sources.push(sources[at]!);
  }

  /** Reorders the entries by the permutation `order`. */
  arrange(order: Int32Array): void {
    const { columns, start, count, sources } = this;
    for (let i = 0; i < count; i++) moved.copy(columns, start + order[i]!, i);
    const movedSources = sources.map((_, i) => sources[order[i]!]!);
    // The rest calls no functions, so a stack overflow cannot leave the entries partly reordered.
    const { prefixes, lifetimes, since, slots } = columns;
    for (let i = 0; i < PREFIX_WORDS * count; i++) prefixes[PREFIX_WORDS * start + i] = moved.prefixes[i]!;
    for (let i = 0; i < 2 * count; i++) lifetimes[2 * start + i] = moved.lifetimes[i]!;
    for (let i = 0; i < count; i++) since[start + i] = moved.since[i]!;
    for (let i = 0; i < count; i++) slots[start + i] = moved.slots[i]!;
    this.sources = movedSources;
    this.sorted = count;
  }

  /** Removes an entry. The leaf must be sorted. */
  remove(at: number): void {
    this.sorted = --this.count;
    const { columns, start } = this;
    for (let i = start + at; i < start + this.count; i++) columns.copy(columns, i + 1, i);
    this.sources.splice(at, 1);
  }

  /** Moves the upper half of the entries to the empty leaf `right`. This leaf must be sorted. */
  splitTo(right: HistoryLeaf<S>): void {
    const half = this.count >> 1;
    for (let i = half; i < this.count; i++) right.columns.copy(this.columns, this.start + i, right.start + i - half);
    right.count = right.sorted = this.count - half;
    right.sources = this.sources.splice(half);
    this.count = this.sorted = half;
  }
}
