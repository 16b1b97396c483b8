import { FULL_RANGE, type RangeBound, type KeyInterval } from '../../codecs/keys/key-range.js';
import type { ScanIterator, ScanPlan } from './scan-iterator.js';
import type { TableIndex } from '../indexes/table-index.js';

/** A range of an index that the result of a query depends on. */
export interface Read {
  readonly index: TableIndex;
  readonly interval: KeyInterval;
}

/** How far a scan has come. */
type ScanProgress = Pick<ScanIterator, 'lastKey' | 'exhausted'>;

export function tablesOf(reads: readonly Read[]): readonly string[] {
  return [...new Set(reads.map(({ index }) => index.place.table))];
}

/** The index ranges that a query has read. A scan that stopped early counts up to the last row that it returned. */
export class ReadSet {
  readonly #reads: Read[] = [];
  readonly #scans: { readonly plan: ScanPlan; readonly rows: ScanProgress }[] = [];

  /** By default, adds a whole index, so that any change of the table counts. */
  add(index: TableIndex, interval = FULL_RANGE): void {
    this.#reads.push({ index, interval });
  }

  addScan(plan: ScanPlan, rows: ScanProgress): void {
    this.#scans.push({ plan, rows });
  }

  reads(): readonly Read[] {
    const reads = this.#reads.slice();
    for (const { plan, rows } of this.#scans) {
      const interval = intervalRead(plan, rows);
      if (interval !== undefined) reads.push({ index: plan.index, interval });
    }
    return reads;
  }
}

function intervalRead({ interval, reverse }: ScanPlan, rows: ScanProgress): KeyInterval | undefined {
  if (rows.exhausted) return interval;
  const last = rows.lastKey;
  if (last === undefined) return undefined;
  const stop: RangeBound = { parts: last, side: reverse ? -1 : 1, isPrefix: false };
  return reverse ? { low: stop, high: interval.high } : { low: interval.low, high: stop };
}
