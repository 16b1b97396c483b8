import { compareBounds, type KeyInterval, type RangeBound } from '../../codecs/keys/key-range.js';
import type { Key } from '../../codecs/keys/key.js';
import type { TableIndex } from '../../engine/indexes/table-index.js';
import type { ScanPlan } from '../../engine/views/scan-iterator.js';

interface HiddenRange extends KeyInterval {
  /** The savepoint by which the transaction had replaced or deleted all rows in this range. */
  readonly savepoint: number;
}

/**
 * Remembers, per index, the range at the start of the last scan whose rows the transaction has replaced or deleted. A
 * body that takes the first row of a queue and deletes it, n times, would otherwise skip n² rows.
 */
export class HiddenRanges {
  readonly #forward = new Map<TableIndex, HiddenRange>();
  readonly #backward = new Map<TableIndex, HiddenRange>();

  /**
   * Removes the hidden range from the start of a scan's interval.
   *
   * @param savepoint the last write that the scan sees
   */
  narrow({ index, interval, reverse }: ScanPlan, savepoint: number): KeyInterval {
    const hidden = (reverse ? this.#backward : this.#forward).get(index);
    const { low, high } = interval;
    if (hidden === undefined || hidden.savepoint > savepoint || !contains(hidden, reverse ? high : low))
      return interval;
    if (reverse) return { low, high: contains(interval, hidden.low) ? hidden.low : low };
    return { low: contains(interval, hidden.high) ? hidden.high : high, high };
  }

  /** Records that all rows from the start of a scan up to a key are hidden. */
  record({ index, interval: { low, high }, reverse }: ScanPlan, parts: Key, savepoint: number): void {
    if (reverse) this.#backward.set(index, { low: { parts, side: -1, isPrefix: false }, high, savepoint });
    else this.#forward.set(index, { low, high: { parts, side: 1, isPrefix: false }, savepoint });
  }

  /** Call when writes were undone. @param savepoint the one that the transaction has returned to */
  forgetAfter(savepoint: number): void {
    for (const ranges of [this.#forward, this.#backward])
      for (const [index, range] of ranges) if (range.savepoint > savepoint) ranges.delete(index);
  }
}

function contains({ low, high }: KeyInterval, bound: RangeBound): boolean {
  return compareBounds(low, bound) <= 0 && compareBounds(bound, high) <= 0;
}
