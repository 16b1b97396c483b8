import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Steps } from '../../platform/async/steps.js';
import { untilOf } from './pausing.js';
import type { Run } from './run.js';
import type { Comparator } from './values.js';
import { originalOf } from '../../codecs/values/stored-bytes.js';

/** Opens a range of rows lazily, because a plan can have many ranges that a limit leaves unread. */
export type Range = () => Iterable<Row>;

export interface FilterOptions {
  readonly run: Run;
  readonly test: (row: Row, run: Run) => boolean;
  /** Undefined if there is no cursor. */
  readonly isAfterCursor: ((row: Row) => boolean) | undefined;
  readonly limit: number;
  /** If set, is called with each matching row, and the rows are not collected. */
  readonly visit: ((row: Row) => void) | undefined;
  readonly hasOrder: boolean;
  /** True if each range is already sorted by all order terms, or the read has no order. */
  readonly isSorted: boolean;
  /** Compares rows by the leading order terms. Set if the ranges are sorted by those terms only. */
  readonly compareLeading: Comparator | undefined;
  /** The limit on consecutive rejected rows. `refusal` creates the error for exceeding it. */
  readonly rejectedMax: number;
  readonly refusal: () => Error;
}

/** Finds the rows that meet a condition. A range is read only as far as its rows can be within the limit. */
export class RowFilter {
  readonly #options: FilterOptions;
  readonly #found: Row[] = [];
  #seen: Set<object> | undefined;
  #rejectedInSuccession = 0;
  /** The row whose test was suspended. */
  #suspended: Row | undefined;

  constructor(options: FilterOptions) {
    this.#options = options;
  }

  *read(ranges: readonly Range[]): Steps<Row[]> {
    const { run, hasOrder, limit } = this.#options;
    if (ranges.length > 1) this.#seen = new Set();
    for (const range of ranges) {
      // With an order, the whole result may come from any range. Without one, the first rows that are found will do.
      const enough = hasOrder ? this.#found.length + limit : limit;
      if (this.#found.length >= enough) break;
      if (run.meter.isDue()) yield;
      const rows = range()[Symbol.iterator]();
      for (let pause; (pause = this.#readSome(rows, enough)) !== undefined;) yield pause.until;
      rows.return?.();
    }
    return this.#found;
  }

  /** Reads a range until it ends, or returns a pause. Not a generator, because V8 runs loops in those more slowly. */
  #readSome(rows: Iterator<Row, unknown>, enough: number): { readonly until?: unknown } | undefined {
    const { run, test, isAfterCursor, visit, isSorted, compareLeading, rejectedMax } = this.#options;
    const { meter } = run;
    const found = this.#found;
    const seen = this.#seen;
    let row = this.#suspended;
    this.#suspended = undefined;
    try {
      for (; (row ??= rows.next().value as Row | undefined) !== undefined; row = undefined) {
        // In a partly sorted range, read past the limit while rows tie with the last one: they may sort before it.
        if (compareLeading !== undefined && found.length >= enough && compareLeading(found.at(-1), row) !== 0) break;
        const isSkipped = seen?.has(originalOf(row)) === true || isAfterCursor?.(row) === false;
        if (!isSkipped && test(row, run)) {
          if (visit === undefined) found.push(row);
          else visit(row);
          seen?.add(originalOf(row));
          this.#rejectedInSuccession = 0;
          if (isSorted && found.length >= enough) break;
        } else if (!isSkipped && ++this.#rejectedInSuccession > rejectedMax) throw this.#options.refusal();
        if (meter.isDue()) return {};
      }
      return undefined;
    } catch (thrown) {
      this.#suspended = row;
      return { until: untilOf(thrown) };
    }
  }
}
