import type { AnyBatch } from '../../log/batch.js';
import { handOutBatch } from '../../log/hand-out.js';
import { compactedError, inFutureError, offsetOf, type Position } from '../../log/position.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import { StateCursor } from '../../projections/history/state-cursor.js';
import { ConflictCheck } from '../../projections/queries/live/conflict-check.js';
import type { PinnedState } from '../../projections/queries/view.js';
import type { StoreParts } from '../store-parts.js';

/** A function of a view. Any truthy result counts, as in `Array.prototype.find`. */
export type Condition = (view: never) => unknown;

/** `FirstState` without the types of the tables. */
export interface AnyFirstState {
  readonly offset: number;
  readonly batch: AnyBatch | undefined;
}

/** Evaluates a condition on one state after the other, but only where something has changed that it read. */
export class ConditionSearch {
  readonly #parts: Pick<StoreParts, 'liveQueries' | 'views'>;
  readonly #condition: Condition;
  #reads: ConflictCheck | undefined;

  constructor(parts: Pick<StoreParts, 'liveQueries' | 'views'>, condition: Condition) {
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

/** Finds the first readable state, from an offset on, for which a condition holds. */
export function firstWhere(
  parts: StoreParts,
  condition: Condition,
  options: { readonly from?: number | Position },
): AnyFirstState | undefined {
  const search = new ConditionSearch(parts, condition);
  checkOptions('firstWhere', options, ['from']);
  const { log, retention } = parts;
  const { oldestState } = retention;
  const from = options.from === undefined ? oldestState : offsetOf(log, options.from);
  if (from > log.head) throw inFutureError(log, from);
  if (from < oldestState) throw compactedError(log, from, oldestState + 1);
  const cursor = new StateCursor(parts, true, 'firstWhere()');
  if (search.holdsIn(cursor.moveTo(from))) return { offset: from, batch: undefined };
  for (const batch of log.read(from + 1)) {
    const { offset } = batch;
    if (search.dependsOn(batch) && search.holdsIn(cursor.moveTo(offset)))
      return { offset, batch: handOutBatch(batch, parts.settings.development) };
  }
  return undefined;
}
