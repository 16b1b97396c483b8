import type { Row } from '../../codecs/definitions/index-definition.js';
import { compareKeys, type Key } from '../../codecs/keys/key.js';
import { ScanFilter } from './filter.js';
import type { RowIterator, ScanPlan } from './scan-iterator.js';

/** A peekable iterator over rows in index order, which skips hidden rows. */
class Source {
  readonly #rows: RowIterator;
  readonly #isHidden: (row: Row) => boolean;
  #next: { readonly row: Row; readonly key: Key } | undefined;
  #done = false;

  constructor(rows: RowIterator, isHidden: (row: Row) => boolean) {
    this.#rows = rows;
    this.#isHidden = isHidden;
  }

  /** The next row, which stays the next one until `take` is called. */
  peek(): { readonly row: Row; readonly key: Key } | undefined {
    while (this.#next === undefined && !this.#done) {
      const step = this.#rows.next();
      if (step.done === true) this.#done = true;
      else if (!this.#isHidden(step.value)) this.#next = { row: step.value, key: this.#rows.lastKey! };
    }
    return this.#next;
  }

  take(): void {
    this.#next = undefined;
  }
}

/** Iterates over the rows of a view and those of an overlay, such as the writes of a transaction, in key order. */
export class MergedIterator implements RowIterator {
  readonly #viewed: Source;
  readonly #own: Source;
  readonly #filter: ScanFilter | undefined;
  readonly #direction: 1 | -1;
  #left: number;
  lastKey: Key | undefined;
  exhausted = false;

  /**
   * @param plan says in which direction to go, and which rows to return
   * @param viewed the rows of the view, without filter and limit
   * @param own the rows of the overlay, without filter and limit
   * @param isReplaced true for the rows of the view that the overlay replaces or deletes
   */
  constructor(plan: ScanPlan, viewed: RowIterator, own: RowIterator, isReplaced: (row: Row) => boolean) {
    this.#viewed = new Source(viewed, isReplaced);
    this.#own = new Source(own, () => false);
    this.#filter = plan.filter === undefined ? undefined : new ScanFilter(plan, plan.filter);
    this.#direction = plan.reverse ? -1 : 1;
    this.#left = plan.limit;
  }

  [Symbol.iterator](): this {
    return this;
  }

  next(): IteratorResult<Row, undefined> {
    while (this.#left > 0) {
      const source = this.#nearest();
      const found = source.peek();
      this.exhausted = found === undefined;
      if (found === undefined) break;
      source.take();
      this.lastKey = found.key;
      if (this.#filter?.accepts(found.row) === false) continue;
      this.#left--;
      return { done: false, value: found.row };
    }
    return this.return();
  }

  return(): IteratorResult<Row, undefined> {
    this.#left = 0;
    return { done: true, value: undefined };
  }

  /** The source of the next row. Two full keys are never equal, since they end with the primary key. */
  #nearest(): Source {
    const own = this.#own.peek();
    if (own === undefined) return this.#viewed;
    const viewed = this.#viewed.peek();
    return viewed === undefined || compareKeys(own.key, viewed.key) * this.#direction < 0 ? this.#own : this.#viewed;
  }
}
