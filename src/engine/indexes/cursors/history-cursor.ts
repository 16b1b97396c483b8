import { retainHiddenClass } from '../../../platform/runtime/v8-hidden-classes.js';
import { compareKeys, type Key } from '../../../codecs/keys/key.js';
import { FULL_RANGE } from '../../../codecs/keys/key-range.js';
import { comparePrefix, PREFIX_WORDS } from '../tree/key-prefix.js';
import { seekTarget, HistoryPartition, type SeekTarget } from '../removed-entries/history-partition.js';
import { VersionedCursor, type ScanOutput } from './versioned-cursor.js';
import type { EntryPosition } from '../tree/leaf-storage.js';
import { EntryColumns, HistoryLeaf } from '../removed-entries/history-leaf.js';
import { PartitionBuffer } from '../removed-entries/partition-buffer.js';

/** Entries examined per step. */
const SCAN_MAX = 256;

const none = new HistoryLeaf<unknown>(new EntryColumns(0), 0);
const low: EntryPosition = { leaf: 0, at: 0 };
const high: EntryPosition = { leaf: 0, at: 0 };

/** A cursor over a range of a history partition. A version sees the entries added by then and not yet removed. */
export class HistoryCursor extends VersionedCursor {
  readonly #partition: HistoryPartition<unknown>;
  readonly #version: number;
  #entries = none;

  constructor(history: HistoryPartition<unknown>, version: number, reverse: boolean, from: SeekTarget, to: SeekTarget) {
    super(reverse);
    this.#partition = history;
    this.#version = version;
    history.seek(from, low);
    history.seek(to, high);
    this.begin(low, high);
  }

  get key(): Key {
    return this.#partition.keyAt(this.#entries, this.at);
  }

  take(other: VersionedCursor | undefined, { rows, slots, keys }: ScanOutput, from: number, to: number): number {
    const { step, at: begin } = this;
    const partition = this.#partition;
    const entries = this.#entries;
    const { start } = entries;
    const { prefixes, lifetimes } = entries.columns;
    const version = this.#version;
    const x = other === undefined ? 0 : other.prefixes[other.prefixStart]!;
    const y = other === undefined ? 0 : other.prefixes[other.prefixStart + 1]!;
    const z = other === undefined ? 0 : other.prefixes[other.prefixStart + 2]!;
    const end = step > 0 ? Math.min(this.stop, begin + SCAN_MAX) : Math.max(this.stop, begin - SCAN_MAX);
    let taken = from;
    let at = begin;
    for (; at !== end && taken < to; at += step) {
      const lifetime = 2 * (start + at);
      if (lifetimes[lifetime]! > version || lifetimes[lifetime + 1]! <= version) continue;
      if (other !== undefined && at !== begin) {
        const order =
          comparePrefix(prefixes, PREFIX_WORDS * (start + at), x, y, z) ||
          compareKeys(partition.keyAt(entries, at), other.key);
        if (order * step >= 0) break;
      }
      const row = partition.rowAt(entries, at, version);
      slots[taken] = row === undefined ? entries.columns.slots[start + at]! : -1;
      if (row !== undefined) rows[taken] = row;
      if (keys !== undefined) keys[taken] = partition.keyAt(entries, at);
      taken++;
    }
    this.advanceTo(at);
    return taken;
  }

  protected countOf(leaf: number): number {
    return this.#partition.leaves[leaf]!.count;
  }

  protected open(leaf: number): void {
    this.#entries = this.#partition.leafAt(leaf);
    this.prefixes = this.#entries.columns.prefixes;
  }

  protected prefixStartOf(at: number): number {
    return PREFIX_WORDS * (this.#entries.start + at);
  }
}

const partition = new HistoryPartition<unknown>(0, { keyOf: () => [], rowOf: () => undefined }, new PartitionBuffer());
retainHiddenClass(new HistoryCursor(partition, 0, false, seekTarget(FULL_RANGE.low), seekTarget(FULL_RANGE.high)));
