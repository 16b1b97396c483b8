import type { AnyBatch } from '../../log/batch.js';
import { handOutBatch } from '../../log/hand-out.js';
import { offsetOf, type Position } from '../../log/position.js';
import { defaultStart } from '../../log/retained-log.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { Pacer } from '../../platform/pacer.js';
import type { Steps } from '../../platform/steps.js';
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

/** Evaluates a condition on one state after the other, but only where something has changed that it read. */
export class ConditionSearch {
  readonly #parts: Pick<PastStateParts, 'liveQueries' | 'views'>;
  readonly #condition: Condition;
  #reads: ConflictCheck | undefined;

  constructor(parts: Pick<PastStateParts, 'liveQueries' | 'views'>, condition: Condition) {
    if (typeof condition !== 'function')
      throw new MemoirError('OptionInvalid', `a condition must be a function of a view, got ${show(condition)}`);
    this.#parts = parts;
    this.#condition = condition;
  }

  /** True if the result may differ after a batch. */
  dependsOn(batch: AnyBatch): boolean {
    return this.#reads?.firstConflict(batch) !== undefined;
  }

  holdsIn(state: PinnedState): boolean {
    const { liveQueries, views } = this.#parts;
    let result: unknown;
    const evaluate = (view: never): unknown => (result = this.#condition(view));
    const reads = liveQueries.readsOf(evaluate, (readSet) => views.trackedOn(state, readSet));
    this.#reads = new ConflictCheck(reads);
    return Boolean(result);
  }
}

/** Finds the first state, from an offset on, for which a condition holds. */
export function* firstWhere(
  parts: PastStateParts,
  condition: Condition,
  start: number | Position | undefined,
  pacer: Pacer,
): Steps<AnyFirstState | undefined> {
  const search = new ConditionSearch(parts, condition);
  const { retained } = parts;
  const { head } = retained;
  const from = start === undefined ? defaultStart(retained, pacer) - 1 : offsetOf(retained, start);
  retained.checkState(from, pacer);
  const cursor = new StateCursor(parts, true, 'firstWhere()', pacer);
  if (search.holdsIn(yield* cursor.moveTo(from))) return { offset: from, batch: undefined };
  const batches = retained.reader(pacer);
  for (let offset = from + 1; offset <= head; offset++) {
    const batch = yield* batches.at(offset);
    if (search.dependsOn(batch) && search.holdsIn(yield* cursor.moveTo(offset)))
      return { offset, batch: handOutBatch(batch, parts.settings.development) };
  }
  return undefined;
}
