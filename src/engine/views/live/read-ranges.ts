import type { Row } from '../../../codecs/definitions/index-definition.js';
import { compareKeys, type Key } from '../../../codecs/keys/key.js';
import type { AnyChange } from '../../../log/batch.js';
import type { TableIndex } from '../../indexes/table-index.js';
import { compareIntervals, IntervalTree, type IntervalEntry } from './interval-tree.js';
import type { Read } from '../read-set.js';

/** A range that a reader has read, and the tree that contains it. */
export interface ReadRange<O> {
  readonly tree: IntervalTree<O>;
  readonly entry: IntervalEntry<O>;
}

/** The index ranges that readers have read, in an interval tree for each index. */
export class ReadRanges<O> {
  /** The interval trees, by table name and index. */
  readonly #trees = new Map<string, Map<TableIndex, IntervalTree<O>>>();

  add({ index, interval }: Read, reader: O): ReadRange<O> {
    const { table } = index.place;
    const trees = this.#trees.getOrInsertComputed(table, () => new Map());
    const tree = trees.getOrInsertComputed(index, () => new IntervalTree());
    return { tree, entry: tree.add(interval, reader) };
  }

  /** True if `ranges` and `reads` have the same index intervals, in the same order. */
  areSame(ranges: readonly ReadRange<O>[], reads: readonly Read[]): boolean {
    if (ranges.length !== reads.length) return false;
    return reads.every(({ index, interval }, i) => {
      const { tree, entry } = ranges[i]!;
      return tree === this.#treeOf(index) && compareIntervals(entry.interval, interval) === 0;
    });
  }

  /** Removes the tree of an index, and returns it. */
  delete(index: TableIndex): IntervalTree<O> | undefined {
    const tree = this.#treeOf(index);
    this.#trees.get(index.place.table)?.delete(index);
    return tree;
  }

  clear(): void {
    this.#trees.clear();
  }

  /** Calls `found` for the readers of each range that has a key of the row before or after a change. */
  findReaders({ table, before, after }: AnyChange, found: (reader: O) => unknown): void {
    const trees = this.#trees.get(table);
    if (trees === undefined) return;
    for (const [index, tree] of trees) {
      if (tree.size === 0) continue;
      const old = keysOf(index, before);
      const now = keysOf(index, after);
      for (let i = 0; i < old.length; i++) tree.findContaining(old[i]!, found);
      // Skip unchanged keys, which the loop above has already searched.
      for (let i = 0; i < now.length; i++)
        if (i >= old.length || compareKeys(now[i]!, old[i]!) !== 0) tree.findContaining(now[i]!, found);
    }
  }

  #treeOf(index: TableIndex): IntervalTree<O> | undefined {
    return this.#trees.get(index.place.table)?.get(index);
  }
}

const NO_KEYS: readonly Key[] = [];

function keysOf(index: TableIndex, row: Row | undefined): readonly Key[] {
  return row === undefined ? NO_KEYS : index.keysOf(row);
}
