import type { AnyBatch } from '../../log/batch.js';
import type { BatchSelection } from '../../log/history/batch-selection.js';
import type { RetainedLog } from '../../log/history/retained-log.js';
import { runStepsNow } from '../../platform/async/steps.js';
import { SYNC } from '../../platform/scheduling/pacer.js';
import type { FoldBatch } from './fold-retry.js';

/** What a build yields: undefined after a unit of work, or the delay before a retry, in ms. */
export type Step = number | undefined;

/** What a build has yet to fold. */
export interface Backlog {
  /** The newest batch that the build no longer needs from the log. */
  readonly head: number;
  /** The time of the batch at `head`. */
  readonly at: number;
  /** The number of batches that are left. */
  readonly left: number;
  /** Buffers the new batches that the build needs, so that the log need not keep them. */
  readLog(): void;
  /** Folds the batches that are waiting when the iteration starts. */
  work(): Iterable<Step>;
}

export const EMPTY_BACKLOG: Backlog = { head: 0, at: -Infinity, left: 0, readLog: () => {}, work: () => [] };

/** For projections that are built from the log: every batch, in order. */
export class BatchBacklog implements Backlog {
  readonly #fold: FoldBatch;
  readonly #log: RetainedLog;
  readonly #selection: () => BatchSelection;
  head = 0;
  at = -Infinity;

  /** @param selection what `fold` reads, which can change between calls of `work` */
  constructor(fold: FoldBatch, log: RetainedLog, selection: () => BatchSelection) {
    this.#fold = fold;
    this.#log = log;
    this.#selection = selection;
  }

  get left(): number {
    return this.#log.head - this.head;
  }

  readLog(): void {
    // Batches stay in the log until they are folded.
  }

  /** Folds a batch, and then those that `next` returns. */
  *fold(first: AnyBatch | undefined, next: () => AnyBatch | undefined): Generator<Step> {
    for (let batch = first; batch !== undefined; batch = next()) {
      const waits = this.#fold(batch);
      if (waits !== undefined) yield* waits;
      this.head = batch.offset;
      this.at = batch.at;
      yield undefined;
    }
  }

  *work(): Generator<Step> {
    const to = this.#log.head;
    const reader = this.#log.reader(SYNC, undefined, this.#selection());
    const next = (): AnyBatch | undefined =>
      this.head < to ? (reader.find?.(this.head + 1, to) ?? runStepsNow(reader.at(this.head + 1))) : undefined;
    yield* this.fold(next(), next);
  }
}
