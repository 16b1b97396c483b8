import { warnOfMissingHistory } from '../../core/past-reads.js';
import { offsetUntil } from '../../core/read-bounds.js';
import type { AnyBatch } from '../../log/batch.js';
import { handOutBatch } from '../../log/hand-out.js';
import type { Bound } from '../../log/position.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Steps } from '../../platform/async/steps.js';
import type { PastStateParts } from './past-states-feature.js';
import { StateCursor } from './state-cursor.js';
import { ConflictCheck } from '../../projections/views/live/conflict-check.js';
import type { PinnedState } from '../../projections/views/view.js';

/** A function of a view. Any truthy result counts, as in `Array.prototype.find`. */
export type Condition = (view: never) => unknown;

/** `FirstState` without the types of the tables. */
export interface AnyFirstState {
  readonly offset: number;
  readonly batch: AnyBatch | undefined;
}

/** The states to search, both bounds included. Every batch is read in order, and a state only right after its batch. */
export interface SearchedPast {
  readonly from: number;
  readonly to: number;
  batchAt(offset: number): Steps<AnyBatch>;
  stateAt(offset: number): Steps<PinnedState>;
}

/** Finds the first retained state, from an offset on, for which a condition holds. */
export function* firstWhere(
  parts: PastStateParts,
  condition: Condition,
  start: Bound | undefined,
  pacer: Pacer,
): Steps<AnyFirstState | undefined> {
  const { retained } = parts;
  const from = start === undefined ? retained.floorFor(pacer) - 1 : yield* offsetUntil(parts, start, pacer);
  retained.checkState(from, pacer);
  if (start === undefined) warnOfMissingHistory(parts, 'firstWhere', pacer);
  const batches = retained.reader(pacer);
  const states = new StateCursor(parts, true, 'firstWhere()', pacer);
  return yield* search(parts, condition, {
    from,
    to: retained.head,
    batchAt: (offset) => batches.at(offset),
    stateAt: (offset) => states.moveTo(offset),
  });
}

/** Evaluates a condition on the first state, and again after each batch that changes something it has read. */
export function* search(
  { liveQueries, views, settings }: PastStateParts,
  condition: Condition,
  past: SearchedPast,
): Steps<AnyFirstState | undefined> {
  if (typeof condition !== 'function')
    throw new MemoirError('OptionInvalid', `a condition must be a function of a view, got ${show(condition)}`);
  const evaluate = (state: PinnedState) => {
    let result: unknown;
    const query = (view: never): unknown => {
      result = condition(view);
      return result;
    };
    const reads = liveQueries.readsOf(query, (readSet) => views.trackedOn(state, readSet));
    return { holds: Boolean(result), reads: new ConflictCheck(reads) };
  };
  let last = evaluate(yield* past.stateAt(past.from));
  if (last.holds) return { offset: past.from, batch: undefined };
  for (let offset = past.from + 1; offset <= past.to; offset++) {
    const batch = yield* past.batchAt(offset);
    if (last.reads.firstConflict(batch) === undefined) continue;
    last = evaluate(yield* past.stateAt(offset));
    if (last.holds) return { offset, batch: handOutBatch(batch, settings.development) };
  }
  return undefined;
}
