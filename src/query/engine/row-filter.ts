import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Steps } from '../../platform/async/steps.js';
import { untilOf } from './pausing.js';
import type { Run } from './run.js';
import type { Comparator } from './values.js';

/** Opens a range of rows. A plan can have many, and a limit leaves most of them unread. */
export type Range = () => Iterable<Row>;

export interface FilterOptions {
  readonly run: Run;
  readonly test: (row: Row, run: Run) => boolean;
  /** Undefined if there is no cursor. */
  readonly isAfterCursor: ((row: Row) => boolean) | undefined;
  readonly limit: number;
  /** Gets each row instead of the result. */
  readonly visit: ((row: Row) => void) | undefined;
  readonly hasOrder: boolean;
  /** True if each range has the whole order, or there is none. */
  readonly isSorted: boolean;
  /** Set if each range has only the first terms of the order: compares by those. */
  readonly compareLeading: Comparator | undefined;
  /** The most rows that may be rejected in succession, and the error for more. */
  readonly rejectedMax: number;
  readonly refusal: () => Error;
}

/** Finds the rows that meet a condition. A range is read only as far as its rows can be within the limit. */
export class RowFilter {
  readonly #options: FilterOptions;
  readonly #found: Row[] = [];
  #seen: Set<Row> | undefined;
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

  /** Reads until the range is done, or returns the pause that is due. V8 runs a loop in a generator more slowly. */
  #readSome(rows: Iterator<Row, unknown>, enough: number): { readonly until?: unknown } | undefined {
    const { run, test, isAfterCursor, visit, isSorted, compareLeading, rejectedMax } = this.#options;
    const { meter } = run;
    const found = this.#found;
    const seen = this.#seen;
    let row = this.#suspended;
    this.#suspended = undefined;
    try {
      for (; (row ??= rows.next().value as Row | undefined) !== undefined; row = undefined) {
        // In a range that has only the first terms of the order, rows that tie with the last one may still displace it.
        if (compareLeading !== undefined && found.length >= enough && compareLeading(found.at(-1), row) !== 0) break;
        const isSkipped = seen?.has(row) === true || isAfterCursor?.(row) === false;
        if (!isSkipped && test(row, run)) {
          if (visit === undefined) found.push(row);
          else visit(row);
          seen?.add(row);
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
