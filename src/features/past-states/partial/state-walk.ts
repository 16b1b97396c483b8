import type { AnyBatch } from '../../../log/batch.js';
import { NetChanges } from '../../../log/streams/net-changes.js';
import { settled, type Steps } from '../../../platform/async/steps.js';
import type { Pacer } from '../../../platform/scheduling/pacer.js';
import { ConflictCheck } from '../../../projections/views/live/conflict-check.js';
import type { ResultSource } from '../../../projections/views/live/last-result.js';
import { tablesOf } from '../../../projections/views/read-set.js';
import type { PinnedState } from '../../../projections/views/view.js';
import type { PastStateParts } from '../past-states-feature.js';
import { PartialState } from './partial-state.js';
import { TableBatches } from './table-batches.js';

/** A function of a view. */
export type AnyQuery = (view: never) => unknown;

/** The result of a query, and what it has read. */
export interface Evaluation extends ResultSource {
  readonly value: unknown;
}

/** @throws `LazyResult`, `UntrackedRead`, and what the query throws */
export function evaluate({ liveQueries, views }: PastStateParts, query: AnyQuery, state: PinnedState): Evaluation {
  let value: unknown;
  const reads = liveQueries.readsOf(
    (view) => (value = query(view)),
    (readSet) => views.trackedOn(state, readSet),
  );
  return { value, reads, tables: state.tables };
}

/** Follows a query forwards through the log, in one pass over the batches of the tables that it reads. */
export class StateWalk {
  offset: number;
  readonly #parts: PastStateParts;
  readonly #query: AnyQuery;
  readonly #pacer: Pacer;
  readonly #state: PartialState;
  /** Since the last evaluation. */
  #changes = new NetChanges();
  #batches: TableBatches;
  #reads = new ConflictCheck([]);

  constructor(parts: PastStateParts, query: AnyQuery, offset: number, label: string, pacer: Pacer) {
    this.offset = offset;
    this.#parts = parts;
    this.#query = query;
    this.#pacer = pacer;
    this.#state = new PartialState(parts.reconstruction, label, pacer);
    this.#batches = new TableBatches(parts.retained, [], pacer);
  }

  /** Runs the query at the present offset. */
  *evaluate(): Steps<Evaluation> {
    if (this.#pacer.isDue()) yield this.#pacer.pause();
    const work = (state: PinnedState) => settled(evaluate(this.#parts, this.#query, state));
    const result = yield* this.#state.run(this.offset, work, { changes: this.#changes });
    this.#changes = new NetChanges();
    this.#reads = new ConflictCheck(result.reads);
    const tables = [...new Set([...this.#state.names, ...tablesOf(result.reads)])];
    if (tables.some((name) => !this.#batches.tables.includes(name)))
      this.#batches = new TableBatches(this.#parts.retained, tables, this.#pacer);
    return result;
  }

  /** Moves to the next batch that may change the result, and returns it; or to `last`, if there is none. */
  *toNextChange(last: number): Steps<AnyBatch | undefined> {
    for (let batch = yield* this.#next(last); batch !== undefined; batch = yield* this.#next(last)) {
      this.#pass(batch);
      if (this.#reads.firstConflict(batch) !== undefined) return batch;
    }
    this.offset = last;
    return undefined;
  }

  /** Moves to the last batch up to `last` that was made at a time or before. */
  *toTime(time: number, last: number): Steps<void> {
    const { retained, retention } = this.#parts;
    const isLater = ({ offset, at }: AnyBatch): boolean => (retention.times.correctionOf(offset) ?? at) > time;
    let later = yield* this.#next(last);
    for (; later !== undefined && !isLater(later); later = yield* this.#next(last)) this.#pass(later);
    // The batches in between are of other tables. The search begins with small steps, since time may have stood still.
    const batches = retained.reader(this.#pacer);
    for (let end = later?.offset ?? last + 1, step = 1; this.offset + 1 < end; step *= 2) {
      const probe = this.offset + Math.min(step, Math.floor((end - this.offset) / 2));
      if (isLater(yield* batches.at(probe))) end = probe;
      else this.offset = probe;
    }
  }

  close(): void {
    this.#state.close();
  }

  #next(last: number): Steps<AnyBatch | undefined> {
    return this.#batches.first(this.offset + 1, last);
  }

  #pass({ offset, changes }: AnyBatch): void {
    this.#changes.add(changes.filter((change) => this.#state.needs(change)));
    this.offset = offset;
  }
}
