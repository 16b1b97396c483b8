import { retainHiddenClass } from '../../../platform/runtime/v8-hidden-classes.js';
import { compareKeys, type Key } from '../../../codecs/keys/key.js';
import { commonParts, FULL_RANGE, type KeyInterval } from '../../../codecs/keys/key-range.js';
import { LEAF_SIZE } from '../tree/leaf-storage.js';
import { ADDED, EntryArray, ENTRY_BITS } from '../tree/entry-array.js';
import { comparePrefix } from '../tree/key-prefix.js';
import { VersionedCursor, type ScanOutput } from './versioned-cursor.js';
import type { EntryPosition } from '../tree/leaf-storage.js';
import { OrderedTree } from '../tree/ordered-tree.js';
import type { TableIndex } from '../table-index.js';

/** Entries examined per step. */
const SCAN_MAX = 128;

const none = new EntryArray(0);
const noOrder = new Int32Array(0);
const low: EntryPosition = { leaf: 0, at: 0 };
const high: EntryPosition = { leaf: 0, at: 0 };

type TreeReader = Pick<TableIndex, 'tree' | 'slotOf' | 'fullKey'>;

/** A cursor over a range of an index tree. A version sees the entries added by then. */
export class VersionedTreeCursor extends VersionedCursor {
  readonly #index: TreeReader;
  readonly #version: number;
  #entries = none;
  #order: Int32Array = noOrder;
  #start = 0;

  constructor(index: TreeReader, version: number, reverse: boolean, interval: KeyInterval) {
    super(reverse);
    this.#index = index;
    this.#version = version;
    const start = commonParts(interval);
    index.tree.seek(interval.low, low, start);
    index.tree.seek(interval.high, high, start);
    this.begin(low, high);
  }

  get key(): Key {
    return this.#keyAt(this.at);
  }

  take(other: VersionedCursor | undefined, { slots, keys }: ScanOutput, from: number, to: number): number {
    const { step, at: begin } = this;
    const { numbers, refs } = this.#entries;
    const version = this.#version;
    const x = other === undefined ? 0 : other.prefixes[other.prefixStart]!;
    const y = other === undefined ? 0 : other.prefixes[other.prefixStart + 1]!;
    const z = other === undefined ? 0 : other.prefixes[other.prefixStart + 2]!;
    const end = step > 0 ? Math.min(this.stop, begin + SCAN_MAX) : Math.max(this.stop, begin - SCAN_MAX);
    let taken = from;
    let at = begin;
    for (; at !== end && taken < to; at += step) {
      const cell = this.#cellOf(at);
      const i = cell << ENTRY_BITS;
      if (numbers[i + ADDED]! > version) continue;
      if (other !== undefined && at !== begin) {
        const order = comparePrefix(numbers, i, x, y, z) || compareKeys(this.#keyAt(at), other.key);
        if (order * step >= 0) break;
      }
      slots[taken] = this.#index.slotOf(refs[cell]!);
      if (keys !== undefined) keys[taken] = this.#index.fullKey(refs[cell]!);
      taken++;
    }
    this.advanceTo(at);
    return taken;
  }

  protected countOf(leaf: number): number {
    return this.#index.tree.leaves.countOf(leaf);
  }

  protected open(leaf: number): void {
    const { leaves } = this.#index.tree;
    this.#entries = leaves.entriesOf(leaf);
    this.#order = leaves.orderOf(leaf);
    this.#start = leaves.startOf(leaf);
    this.prefixes = this.#entries.numbers;
  }

  protected prefixStartOf(at: number): number {
    return this.#cellOf(at) << ENTRY_BITS;
  }

  /** The cell of the entry at an index in the order of its leaf. */
  #cellOf(at: number): number {
    return this.#start + (this.#order[this.#start + at]! & (LEAF_SIZE - 1));
  }

  #keyAt(at: number): Key {
    return this.#index.fullKey(this.#entries.refs[this.#cellOf(at)]!);
  }
}

const tree = new OrderedTree({ fullKey: () => [], encodePrefix: () => {} });
retainHiddenClass(new VersionedTreeCursor({ tree, slotOf: () => 0, fullKey: () => [] }, 0, false, FULL_RANGE));
