import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import type { KeyInterval } from '../../codecs/keys/key-range.js';
import { ScanFilter, type Filter } from './filter.js';
import { seekTarget } from '../indexes/removed-entries/history-partition.js';
import { VersionedTreeCursor } from '../indexes/cursors/versioned-tree-cursor.js';
import { MergingCursor } from '../indexes/cursors/merging-cursor.js';
import { HistoryCursor } from '../indexes/cursors/history-cursor.js';
import { TreeCursor } from '../indexes/cursors/tree-cursor.js';
import { cachedRows } from '../indexes/leaf-rows.js';
import type { TableIndex } from '../indexes/table-index.js';
import type { TableState } from '../tables/table-state.js';

/** A range of an index to read, at one version. */
export interface ScanPlan {
  readonly table: TableState;
  readonly index: TableIndex;
  readonly interval: KeyInterval;
  readonly reverse: boolean;
  readonly limit: number;
  readonly version: number;
  readonly filter: Filter | undefined;
  readonly context: Guard;
}

/** The view or the transaction that a scan belongs to. */
export interface Guard {
  /** Throws if it has ended. */
  assertOpen(): void;
}

/** Iterates over rows in the order of an index. */
export interface RowIterator extends IterableIterator<Row, undefined> {
  /** The full key of the row returned last. */
  readonly lastKey: Key | undefined;
  /** True if the whole range was read. */
  readonly exhausted: boolean;
}

/** Rows are read in blocks. Without a limit, the first one is small, since many scans end early. */
const BLOCK_MIN = 8;
const BLOCK_MAX = 128;

/** The slots of a block, shared by all scans: a block is filled without interruption. */
const slots = new Int32Array(BLOCK_MAX);

/**
 * Iterates over an index at a version, in key order. It merges the entries of the current tree that existed at that
 * version with those of the history that had not been removed by then. What a version sees never changes, so rows are
 * read a block ahead: the cache misses of one loop over rows overlap, those of a loop in the caller would not. But
 * entries move from the tree to the history, so after a change of the index, the iterator seeks to the last key again.
 */
export class ScanIterator implements RowIterator {
  readonly #plan: ScanPlan;
  readonly #context: Guard;
  readonly #head: TreeCursor;
  /** Merges the current tree with the history. Undefined if the version sees exactly the current tree. */
  #merge: MergingCursor | undefined;
  /** The slots of the rows read so far, if a row can have several entries. */
  readonly #seen: Set<number> | undefined;
  readonly #filter: ScanFilter | undefined;
  #headEdits = -1;
  #historyEdits = -1;
  /** The current block, whose rows from `#at` to `#filled` are next, and the keys if rows do not have them. */
  #block: readonly Row[] = [];
  #keys: Key[] = [];
  #filled = 0;
  #at = 0;
  /** The end of the rows that `next` can return on its fast path: the end of the block, or 0 with a filter. */
  #ready = 0;
  #blockSize: number;
  /** The number of rows still to read, and, if there is a filter, the number still to return. */
  #left: number;
  #accepted: number;
  #done = false;

  constructor(plan: ScanPlan) {
    this.#plan = plan;
    this.#context = plan.context;
    this.#head = new TreeCursor(plan.index.tree, plan.reverse);
    this.#seen = plan.index.plan.multi ? new Set() : undefined;
    this.#filter = plan.filter === undefined ? undefined : new ScanFilter(plan, plan.filter);
    this.#left = plan.filter === undefined ? plan.limit : Infinity;
    this.#accepted = plan.limit;
    this.#blockSize = this.#left === Infinity ? BLOCK_MIN : BLOCK_MAX;
  }

  [Symbol.iterator](): this {
    return this;
  }

  /** The full key of the row returned last. */
  get lastKey(): Key | undefined {
    return this.#keyOf(this.#at - 1);
  }

  get exhausted(): boolean {
    return this.#done && this.#left > 0;
  }

  next(): IteratorResult<Row, undefined> {
    this.#context.assertOpen();
    const value = this.#at < this.#ready ? this.#block[this.#at++] : this.#advance();
    // Keep a single object literal: V8 avoids allocating it when it inlines this method, but not if there are two.
    return { done: value === undefined, value } as IteratorResult<Row, undefined>;
  }

  return(): IteratorResult<Row, undefined> {
    if (!this.#done) this.#left = 0;
    this.#done = true;
    this.#filled = this.#ready = this.#at;
    return { done: true, value: undefined };
  }

  /** The next row, from the next block unless there is a filter; undefined at the end. */
  #advance(): Row | undefined {
    const filter = this.#filter;
    if (filter === undefined) return this.#fill() ? this.#block[this.#at++] : undefined;
    while (this.#accepted > 0) {
      if (this.#at === this.#filled && !this.#fill()) return undefined;
      const row = this.#block[this.#at++]!;
      if (!filter.accepts(row)) continue;
      this.#accepted--;
      return row;
    }
    return this.return().value;
  }

  #keyOf(position: number): Key | undefined {
    const { index } = this.#plan;
    if (position < 0) return undefined;
    return index.plan.fields === undefined ? this.#keys[position] : index.keysOf(this.#block[position]!)[0];
  }

  /** Reads the next block. Returns false at the end, and then keeps the last block, which has the last key. */
  #fill(): boolean {
    const room = Math.min(this.#blockSize, this.#left);
    if (this.#done || room === 0) return this.#end();
    const { table, index } = this.#plan;
    table.registry.assertNotDropped(index);
    if (this.#headEdits !== index.tree.revision || this.#historyEdits !== index.history.revision) this.#seek();
    const taken =
      this.#merge === undefined
        ? (this.#takeCached(room) ?? this.#takeBlock(room))
        : this.#takeMerged(this.#merge, room);
    if (taken === 0) return this.#end();
    this.#blockSize = BLOCK_MAX;
    this.#left -= taken;
    this.#filled = this.#at + taken;
    this.#ready = this.#filter === undefined ? this.#filled : 0;
    return true;
  }

  #end(): false {
    this.#done = true;
    return false;
  }

  /** Takes a block of rows. The index must be unchanged since the version, which then sees the current tree. */
  #takeBlock(room: number): number {
    const { table, index, version } = this.#plan;
    const taken = this.#head.take(slots, room);
    if (taken === 0) return 0;
    if (index.plan.fields === undefined) {
      this.#keys = [];
      for (let i = 0; i < taken; i++) {
        this.#keys[i] = index.fullKey(slots[i]!);
        slots[i] = index.slotOf(slots[i]!);
      }
    }
    // A new array: storing rows in one that survived a garbage collection reads another cache line for each row.
    // oxlint-disable-next-line unicorn/no-new-array -- `Array.from` and growing take as long as reading the rows
    const rows = new Array<Row>(taken);
    table.fetch(slots, taken, version, rows);
    this.#block = rows;
    this.#at = 0;
    return taken;
  }

  /** Like `#takeBlock`, but a cached leaf's rows become the block. Undefined if the cache does not apply. */
  #takeCached(room: number): number | undefined {
    const { table, index, version, reverse } = this.#plan;
    if (reverse || this.#head.ended || index.plan.fields === undefined || !table.isCurrent(version)) return undefined;
    const { leaf, at } = this.#head.position;
    const rows = cachedRows(index.tree.leaves, leaf, table.rows, room);
    if (rows === undefined) return undefined;
    const taken = this.#head.skipInLeaf(room);
    this.#block = rows;
    this.#at = at;
    return taken;
  }

  /** Reads entries of the tree and the history, each row once. */
  #takeMerged(merge: MergingCursor, room: number): number {
    const { table, index, version } = this.#plan;
    const rows: Row[] = [];
    // The key is derived from the row if possible, and otherwise copied from the entry.
    const keys: Key[] | undefined = index.plan.fields === undefined ? [] : undefined;
    const into = { rows, slots, keys };
    let taken = 0;
    for (let to = merge.take(into, 0, room); to > taken; to = merge.take(into, taken, room))
      taken = this.#seen === undefined ? to : removeSeen(this.#seen, keys!, taken, to);
    if (taken === 0) return 0;
    table.fetch(slots, taken, version, rows);
    this.#block = rows;
    this.#at = 0;
    if (keys !== undefined) this.#keys = keys;
    return taken;
  }

  /** Positions the cursors after the last key read, in the current trees. */
  #seek(): void {
    const { index, interval, version, reverse } = this.#plan;
    const last = this.#keyOf(this.#filled - 1);
    const rest = last === undefined ? interval : restAfter(interval, last, reverse);
    const isPast = index.changedAt > version;
    if (isPast || this.#seen !== undefined) {
      this.#merge = new MergingCursor(reverse);
      this.#merge.add(new VersionedTreeCursor(index, version, reverse, rest));
    } else this.#head.seek(interval, last);
    // Read after the seek, which adds pending entries to the tree.
    this.#headEdits = index.tree.revision;
    this.#historyEdits = index.history.revision;
    if (!isPast) return;
    const low = seekTarget(rest.low);
    const high = seekTarget(rest.high);
    for (const partition of index.history.partitionsAt(version))
      this.#merge!.add(new HistoryCursor(partition, version, reverse, low, high));
  }
}

/** The part of an interval that follows a key in the direction of the scan. */
function restAfter({ low, high }: KeyInterval, parts: Key, reverse: boolean): KeyInterval {
  return reverse
    ? { low, high: { parts, side: -1, isPrefix: false } }
    : { low: { parts, side: 1, isPrefix: false }, high };
}

/** Removes rows that were seen before from a part of the block; returns the new end of that part. */
function removeSeen(seen: Set<number>, keys: Key[], from: number, to: number): number {
  let kept = from;
  for (let i = from; i < to; i++) {
    if (seen.has(slots[i]!)) continue;
    seen.add(slots[i]!);
    slots[kept] = slots[i]!;
    keys[kept++] = keys[i]!;
  }
  return kept;
}
