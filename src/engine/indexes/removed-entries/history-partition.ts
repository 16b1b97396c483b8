import type { Row } from '../../../codecs/definitions/index-definition.js';
import { compareKeys, type Key } from '../../../codecs/keys/key.js';
import { compareBounds, type RangeBound } from '../../../codecs/keys/key-range.js';
import { ENTRY_BITS, grown, type EntryArray } from '../tree/entry-array.js';
import { comparePrefix, encodePrefix, PREFIX_WORDS } from '../tree/key-prefix.js';
import type { EntryPosition } from '../tree/leaf-storage.js';
import { EntryColumns, HistoryLeaf, LEAF_MAX } from './history-leaf.js';
import type { PartitionBuffer } from './partition-buffer.js';
import { sortEntries, type TieBreaker } from '../tree/sort-entries.js';

/** Entries written to a new leaf that follows a full one. */
const LEAF_FILL = LEAF_MAX - LEAF_MAX / 4;

/** The most leaves whose entries are allocated together, which takes 448 KiB. */
const CHUNK_LEAVES = 32;

/** Reads the source of an entry, which is what the entry stores: a row in a field index, a key in other indexes. */
export interface SourceReader<S> {
  keyOf(source: S): Key;
  /** Returns undefined if the index stores keys instead of rows. */
  rowOf(source: S): Row | undefined;
}

const none = new Float64Array(0);

/** A bound to search for in several partitions, with its key prefix computed once. */
export interface SeekTarget {
  readonly bound: RangeBound;
  readonly prefix: Float64Array;
}

export function seekTarget(bound: RangeBound): SeekTarget {
  if (bound.parts.length === 0) return { bound, prefix: none };
  const prefix = new Float64Array(PREFIX_WORDS);
  encodePrefix(bound.parts, bound.isPrefix, bound.side > 0 ? 0xff : 0x00, prefix);
  return { bound, prefix };
}

/** The order of a leaf that is being sorted. */
const newOrder = new Int32Array(LEAF_MAX);

/**
 * Entries removed within one range of versions, in key order.
 *
 * A flush appends entries to their leaves, which takes half the time of an insertion in order. Leaves are sorted
 * when they are full, or when someone reads them.
 */
export class HistoryPartition<S> implements TieBreaker {
  /** In key order. Only a single leaf may be empty. Use `leafAt` to read their entries in order. */
  readonly leaves: HistoryLeaf<S>[] = [new HistoryLeaf(new EntryColumns(0), 0)];
  /** Contains the newest leaf, and room for others. */
  #columns = this.leaves[0]!.columns;
  /** Where the next leaf begins in `#columns`. */
  #nextStart = LEAF_MAX;
  /** The prefix of the first entry of each leaf but the first, so that a search need not read the leaf. */
  #firstPrefixes = new Float64Array(PREFIX_WORDS);
  size = 0;
  /** The version at which the newest entry was removed. Only an upper bound after a rollback. */
  lastRemoved: number;
  /** When the oldest entry was added, and the longest lifetime of any; may include undone entries. */
  firstAdded = Infinity;
  longestLifetime = 0;
  readonly #reader: SourceReader<S>;
  /** Added entries that are not yet in a leaf; empty except during a flush. */
  readonly #run: PartitionBuffer<S>;

  /** @param firstRemoved when the oldest entry was removed */
  constructor(
    readonly firstRemoved: number,
    reader: SourceReader<S>,
    run: PartitionBuffer<S>,
  ) {
    this.lastRemoved = firstRemoved;
    this.#reader = reader;
    this.#run = run;
  }

  /** Adds the newest entry, which is written to a leaf by `flush`. */
  add(source: S, entries: EntryArray, at: number, removed: number, since: number): void {
    this.#run.push(source, entries, at, removed, since);
    this.lastRemoved = removed;
    this.firstAdded = Math.min(this.firstAdded, entries.addedAt(at));
    this.longestLifetime = Math.max(this.longestLifetime, removed - entries.addedAt(at));
    this.size++;
  }

  flush(): void {
    const run = this.#run;
    if (run.count === 0) return;
    const order = sortEntries(run.entries, this);
    for (let next = 0; next < run.count;) next = this.#appendSome(run, order, next);
    run.clear();
  }

  /** Removes the entry with this source that was added at this version. */
  remove(source: S, added: number): void {
    const position: EntryPosition = { leaf: 0, at: 0 };
    this.seek(seekTarget({ parts: this.#reader.keyOf(source), side: -1, isPrefix: false }), position);
    const isThere = ({ sources, columns, start }: HistoryLeaf<S>, at: number) =>
      sources[at] === source && columns.lifetimes[2 * (start + at)] === added;
    while (!isThere(this.leafAt(position.leaf), position.at)) this.#step(position);
    const leaf = this.leaves[position.leaf]!;
    leaf.remove(position.at);
    this.size--;
    if (leaf.count > 0) this.#updateFirstPrefix(position.leaf);
    else if (this.leaves.length > 1) {
      this.leaves.splice(position.leaf, 1);
      this.#firstPrefixes.copyWithin(PREFIX_WORDS * position.leaf, PREFIX_WORDS * (position.leaf + 1));
    }
  }

  /** A leaf with its entries in key order. */
  leafAt(index: number): HistoryLeaf<S> {
    const leaf = this.leaves[index]!;
    if (leaf.sorted === leaf.count) return leaf;
    leaf.arrange(this.#orderOf(leaf));
    return leaf;
  }

  /** Finds the first entry after a bound; the end of the last leaf if there is none. */
  seek({ bound, prefix }: SeekTarget, position: EntryPosition): void {
    if (bound.parts.length === 0) {
      position.leaf = bound.side > 0 ? this.leaves.length - 1 : 0;
      position.at = bound.side > 0 ? this.leaves[position.leaf]!.count : 0;
      return;
    }
    position.leaf = this.#leafFor(bound, prefix, 0);
    const leaf = this.leafAt(position.leaf);
    const x = prefix[0]!;
    const y = prefix[1]!;
    const z = prefix[2]!;
    let low = 0;
    let high = leaf.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order =
        comparePrefix(leaf.columns.prefixes, PREFIX_WORDS * (leaf.start + middle), x, y, z) ||
        this.#compareTied(leaf, middle, bound);
      if (order < 0) low = middle + 1;
      else high = middle;
    }
    position.at = low;
    if (low === leaf.count && position.leaf < this.leaves.length - 1) this.#step(position);
  }

  /** The number of entries between two bounds, without reading each. */
  countBetween(low: RangeBound, high: RangeBound): number {
    const from: EntryPosition = { leaf: 0, at: 0 };
    const to: EntryPosition = { leaf: 0, at: 0 };
    this.seek(seekTarget(low), from);
    this.seek(seekTarget(high), to);
    if (from.leaf > to.leaf) return 0;
    let count = to.at - from.at;
    for (let index = from.leaf; index < to.leaf; index++) count += this.leaves[index]!.count;
    return Math.max(0, count);
  }

  keyAt(leaf: HistoryLeaf<S>, at: number): Key {
    return this.#reader.keyOf(leaf.sources[at]!);
  }

  /** Returns the entry's own row if `version` sees that row. Otherwise the caller must look it up by slot. */
  rowAt({ columns, start, sources }: HistoryLeaf<S>, at: number, version: number): Row | undefined {
    // If this row is too new, the visible one is among the slot's old versions.
    return columns.since[start + at]! <= version ? this.#reader.rowOf(sources[at]!) : undefined;
  }

  /** Compares two entries of the buffer. */
  compareRefs(a: number, b: number): number {
    const { sources } = this.#run;
    return compareKeys(this.#reader.keyOf(sources[a]!), this.#reader.keyOf(sources[b]!)) || a - b;
  }

  encodePrefix(ref: number, skip: number, into: Float64Array): void {
    encodePrefix(this.#reader.keyOf(this.#run.sources[ref]!), false, 0x00, into, skip);
  }

  /** `PREFIX_WORDS` numbers for each leaf. */
  get firstPrefixes(): Float64Array {
    return this.#firstPrefixes;
  }

  /** Appends the buffered entries that belong to one leaf, starting at `from`; returns the index of the next one. */
  #appendSome(run: PartitionBuffer<S>, order: Int32Array, from: number): number {
    const first = order[from]!;
    // The new entry goes after existing entries with the same key, because it was removed later.
    const bound = { parts: this.#reader.keyOf(run.sources[first]!), side: 1, isPrefix: false } as const;
    let index = this.#leafFor(bound, run.entries.chunkOf(first).numbers, run.entries.indexInChunk(first) << ENTRY_BITS);
    let max = LEAF_MAX;
    if (this.leaves[index]!.count === LEAF_MAX) {
      const leaf = this.leafAt(index);
      // Split only for an insertion in the middle. Entries added in key order leave full leaves and start a new one.
      if (this.#precedes(run, first, leaf.columns.prefixes, leaf.start + LEAF_MAX - 1, leaf.sources.at(-1)!)) {
        const right = this.#newLeaf();
        leaf.splitTo(right);
        this.#insertLeaf(index + 1, right);
        return from;
      }
      this.#insertLeaf(++index, this.#newLeaf());
      max = LEAF_FILL;
    }
    const leaf = this.leaves[index]!;
    const wasEmpty = leaf.count === 0;
    const after = this.leaves[index + 1];
    const last = Math.min(run.count, from + max - leaf.count);
    let to = from + 1;
    if (after === undefined) to = last;
    else while (to < last && this.#precedes(run, order[to]!, this.#firstPrefixes, index + 1, after.sources[0]!)) to++;
    leaf.reserve(leaf.count + to - from);
    for (let i = from; i < to; i++) leaf.append(run, order[i]!);
    if (wasEmpty) {
      leaf.sorted = leaf.count;
      this.#updateFirstPrefix(index);
    }
    return to;
  }

  /** True if a buffered entry comes before another one; false if their keys are equal. */
  #precedes(
    { entries, sources }: PartitionBuffer<S>,
    index: number,
    prefixes: Float64Array,
    at: number,
    source: S,
  ): boolean {
    const i = PREFIX_WORDS * at;
    const { numbers } = entries.chunkOf(index);
    const order = comparePrefix(
      numbers,
      entries.indexInChunk(index) << ENTRY_BITS,
      prefixes[i]!,
      prefixes[i + 1]!,
      prefixes[i + 2]!,
    );
    return (order || compareKeys(this.#reader.keyOf(sources[index]!), this.#reader.keyOf(source))) < 0;
  }

  /** The indexes of a leaf's entries in key order; those with the same key in the order in which they were removed. */
  #orderOf(leaf: HistoryLeaf<S>): Int32Array {
    const { sources, count, sorted, start } = leaf;
    const { prefixes } = leaf.columns;
    for (let i = 0; i < sorted; i++) newOrder[i] = i;
    for (let i = sorted; i < count; i++) {
      const first = PREFIX_WORDS * (start + i);
      const x = prefixes[first]!;
      const y = prefixes[first + 1]!;
      const z = prefixes[first + 2]!;
      let low = 0;
      let high = i;
      while (low < high) {
        const middle = (low + high) >>> 1;
        const other = newOrder[middle]!;
        const order =
          comparePrefix(prefixes, PREFIX_WORDS * (start + other), x, y, z) ||
          compareKeys(this.#reader.keyOf(sources[other]!), this.#reader.keyOf(sources[i]!));
        if (order <= 0) low = middle + 1;
        else high = middle;
      }
      newOrder.copyWithin(low + 1, low, i);
      newOrder[low] = i;
    }
    return newOrder;
  }

  /** The last leaf that begins before a bound, or the first leaf; the bound's prefix is at `at`. */
  #leafFor(bound: RangeBound, prefix: Float64Array, at: number): number {
    const x = prefix[at]!;
    const y = prefix[at + 1]!;
    const z = prefix[at + 2]!;
    let low = 0;
    let high = this.leaves.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      const order =
        comparePrefix(this.#firstPrefixes, PREFIX_WORDS * middle, x, y, z) ||
        this.#compareTied(this.leaves[middle]!, 0, bound);
      if (order < 0) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** Compares an entry with a bound that has the same prefix. A bound before the entry's key is less than it. */
  #compareTied(leaf: HistoryLeaf<S>, at: number, bound: RangeBound): number {
    return compareBounds({ parts: this.keyAt(leaf, at), side: -1, isPrefix: false }, bound);
  }

  #newLeaf(): HistoryLeaf<S> {
    if (this.#nextStart + LEAF_MAX > this.#columns.capacity) {
      // Adds at most an eighth of the existing capacity.
      this.#columns = new EntryColumns(LEAF_MAX * Math.max(1, Math.min(CHUNK_LEAVES, this.leaves.length >> 3)));
      this.#nextStart = 0;
    }
    const leaf = new HistoryLeaf<S>(this.#columns, this.#nextStart);
    this.#nextStart += LEAF_MAX;
    return leaf;
  }

  #insertLeaf(index: number, leaf: HistoryLeaf<S>): void {
    this.leaves.splice(index, 0, leaf);
    const capacity = this.#firstPrefixes.length;
    if (PREFIX_WORDS * this.leaves.length > capacity)
      this.#firstPrefixes = grown(this.#firstPrefixes, new Float64Array(capacity * 2));
    this.#firstPrefixes.copyWithin(PREFIX_WORDS * (index + 1), PREFIX_WORDS * index);
    this.#updateFirstPrefix(index);
  }

  #updateFirstPrefix(index: number): void {
    const { columns, start } = this.leaves[index]!;
    for (let i = 0; i < PREFIX_WORDS; i++)
      this.#firstPrefixes[PREFIX_WORDS * index + i] = columns.prefixes[PREFIX_WORDS * start + i]!;
  }

  #step(position: EntryPosition): void {
    if (++position.at < this.leaves[position.leaf]!.count) return;
    position.leaf++;
    position.at = 0;
  }
}
