import { defaultStart, offsetUntil } from '../core/read-bounds.js';
import type { AnyBatch } from '../log/batch.js';
import { batchForCaller } from '../log/batches/defensive-copies.js';
import type { Bound } from '../log/position.js';
import { MemoirError, show } from '../platform/errors.js';
import type { Pacer } from '../platform/scheduling/pacer.js';
import type { Steps } from '../platform/async/steps.js';
import type { PastStateParts } from './past-states-feature.js';
import { StateWalk, type Evaluation } from './partial/state-walk.js';

/** A function of a view. Any truthy result counts, as in `Array.prototype.find`. */
export type Condition = (view: never) => unknown;

/** `FirstState` without the types of the tables. */
export interface AnyFirstState {
  readonly offset: number;
  readonly batch: AnyBatch | undefined;
}

/** Finds the first retained state, from an offset on, for which a condition holds. */
export function* firstWhere(
  parts: PastStateParts,
  condition: Condition,
  start: Bound | undefined,
  pacer: Pacer,
): Steps<AnyFirstState | undefined> {
  const { retained } = parts;
  const from =
    start === undefined ? defaultStart(parts, 'firstWhere', pacer) - 1 : yield* offsetUntil(parts, start, pacer);
  retained.checkState(from, pacer);
  checkCondition(condition);
  const { head } = retained;
  const walk = new StateWalk(parts, condition, from, { label: 'firstWhere()' }, pacer);
  try {
    if (holds(parts, yield* walk.evaluate(), pacer)) return { offset: from, batch: undefined };
    for (let batch = yield* walk.toNextChange(head); batch !== undefined; batch = yield* walk.toNextChange(head)) {
      if (!holds(parts, yield* walk.evaluate(), pacer)) continue;
      // The walk's batch may be partial. Try memory first, since retention could remove it during a pause.
      const whole = retained.memory.find(batch.offset) ?? (yield* retained.reader(pacer).at(batch.offset));
      return { offset: batch.offset, batch: batchForCaller(whole, parts.settings) };
    }
    return undefined;
  } finally {
    walk.close();
  }
}

/**
 * @throws in a body, if the condition has read a table that lacks the body's writes. An asynchronous search does not,
 *   since only its first slice may run in the body.
 */
function holds({ bodyReads }: PastStateParts, { value, opened }: Evaluation, pacer: Pacer): boolean {
  const check = pacer.isSync ? bodyReads.tableCheck() : undefined;
  if (check !== undefined) for (const table of opened) check(table);
  return Boolean(value);
}

function checkCondition(condition: unknown): void {
  if (typeof condition === 'function') return;
  throw new MemoirError('OptionInvalid', `a condition must be a function of a view, got ${show(condition)}`);
}
