import { FULL_RANGE, type RangeBound } from '../../codecs/keys/key-range.js';
import type { TableIndex } from '../../engine/indexes/table-index.js';
import type { EntryPosition } from '../../engine/indexes/tree/leaf-storage.js';
import type { TableState } from '../../engine/tables/table-state.js';

type TableStates = ReadonlyMap<string, TableState>;

/** A reusable buffer for reading index entries. */
const refs = new Int32Array(1024);

/** The latest time that a Date can represent. */
const DATE_MAX = 8.64e15;

/** A table whose rows expire. */
export class ExpiringTable {
  /** The cached earliest expiry time. It is valid while the index's `changedAt` stays the same. */
  #first: { readonly index: TableIndex; readonly changedAt: number; readonly time: number } | undefined;

  /** @param index the name of an index that begins with the time at which a row expires */
  constructor(
    readonly name: string,
    readonly index: string,
  ) {}

  /** When the next row expires, in ms since 1970; Infinity if none does. Call between transactions. */
  next(tables: TableStates): number {
    const index = this.#indexIn(tables);
    const { changedAt } = index;
    if (this.#first?.index !== index || this.#first.changedAt !== changedAt)
      this.#first = { index, changedAt, time: Number(firstPart(index) ?? Infinity) };
    return this.#first.time;
  }

  /** The number of rows that are due at a time. */
  count(tables: TableStates, time: number): number {
    const index = this.#indexIn(tables);
    return index.tree.countBetween(FULL_RANGE.low, endOf(index, time));
  }

  /**
   * The slots of rows that are due at a time, in the order of their times and primary keys.
   *
   * @param skipped the number of due rows to leave out, from the first one on
   * @param limit the most slots to return
   */
  due(tables: TableStates, time: number, skipped: number, limit = refs.length): readonly number[] {
    const index = this.#indexIn(tables);
    const { tree } = index;
    const from: EntryPosition = { leaf: 0, at: 0 };
    const end: EntryPosition = { leaf: 0, at: 0 };
    tree.seek(FULL_RANGE.low, from);
    tree.seek(endOf(index, time), end);
    for (let i = 0; i < skipped; i++) tree.next(from);
    const slots: number[] = [];
    while (slots.length < limit) {
      const taken = tree.leaves.take(from, end, refs, Math.min(refs.length, limit - slots.length));
      if (taken === 0) break;
      for (const ref of refs.subarray(0, taken)) slots.push(index.slotOf(ref));
    }
    return slots;
  }

  #indexIn(tables: TableStates): TableIndex {
    return tables.get(this.name)!.registry.find(this.index, Infinity);
  }
}

/** The end of the range of an index with the rows that are due at a time. */
function endOf(index: TableIndex, time: number): RangeBound {
  const part = firstPart(index) instanceof Date ? new Date(Math.min(time, DATE_MAX)) : time;
  return { parts: [part], side: 1, isPrefix: false };
}

/** The first part of the first key, which is a number or a Date; undefined if the index is empty. */
function firstPart(index: TableIndex): unknown {
  const { tree } = index;
  const position: EntryPosition = { leaf: 0, at: 0 };
  tree.seek(FULL_RANGE.low, position);
  return tree.isAtEnd(position) ? undefined : index.fullKey(tree.refAt(position))[0];
}
