import { defaultStart, offsetUntil } from '../../core/read-bounds.js';
import type { AnyBatch } from '../../log/batch.js';
import { batchForCaller } from '../../log/batches/defensive-copies.js';
import type { Bound } from '../../log/position.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Steps } from '../../platform/async/steps.js';
import type { PastStateParts } from './past-states-feature.js';
import { evaluate, StateWalk, type Evaluation } from './partial/state-walk.js';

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
  const { retained, engine, settings, bodyReads } = parts;
  const pending = bodyReads.visible();
  const from =
    start === undefined ? defaultStart(parts, 'firstWhere', pacer) - 1 : yield* offsetUntil(parts, start, pacer);
  const startsInPending = pending.some(({ batch }) => batch.offset === from);
  if (!startsInPending) retained.checkState(from, pacer);
  checkCondition(condition);
  const found = startsInPending ? undefined : yield* firstCommitted(parts, condition, from, pacer);
  if (found !== undefined) return found;
  for (const { batch, version } of pending) {
    const { offset } = batch;
    const state = { version, offset, tables: engine.tables, release() {} };
    if (offset >= from && holds(parts, evaluate(parts, condition, state)))
      return { offset, batch: offset === from ? undefined : batchForCaller(batch, settings.development) };
  }
  return undefined;
}

function* firstCommitted(
  parts: PastStateParts,
  condition: Condition,
  from: number,
  pacer: Pacer,
): Steps<AnyFirstState | undefined> {
  const { retained } = parts;
  const { head } = retained;
  const walk = new StateWalk(parts, condition, from, { label: 'firstWhere()' }, pacer);
  try {
    if (holds(parts, yield* walk.evaluate())) return { offset: from, batch: undefined };
    for (let batch = yield* walk.toNextChange(head); batch !== undefined; batch = yield* walk.toNextChange(head)) {
      if (!holds(parts, yield* walk.evaluate())) continue;
      // The walk's batch may be partial. Try memory first, since retention could remove it during a pause.
      const whole = retained.memory.find(batch.offset) ?? (yield* retained.reader(pacer).at(batch.offset));
      return { offset: batch.offset, batch: batchForCaller(whole, parts.settings.development) };
    }
    return undefined;
  } finally {
    walk.close();
  }
}

/** @throws in a body, if the condition has read a table that lacks the body's writes */
function holds({ bodyReads }: PastStateParts, { value, opened }: Evaluation): boolean {
  const check = bodyReads.tableCheck();
  if (check !== undefined) for (const table of opened) check(table);
  return Boolean(value);
}

function checkCondition(condition: unknown): void {
  if (typeof condition === 'function') return;
  throw new MemoirError('OptionInvalid', `a condition must be a function of a view, got ${show(condition)}`);
}
