import { offsetUntil } from '../core/read-bounds.js';
import type { Bound } from '../log/position.js';
import type { Abort } from '../platform/async/abort.js';
import { inReadScope, type ReadScope } from '../platform/async/read-scope.js';
import { settled, type Steps } from '../platform/async/steps.js';
import type { Pacer } from '../platform/scheduling/pacer.js';
import { checkNotLazy } from '../engine/views/lazy-result.js';
import type { TrackedView } from '../engine/views/live/live-queries.js';
import type { PinnedState, ViewFacade } from '../engine/views/view.js';
import { PartialState } from './partial/partial-state.js';
import { pastScope, type AnyQuery } from './partial/state-walk.js';
import type { PastStateParts } from './past-states-feature.js';
import { furtherProjections } from './recomputed/further-projections.js';
import { RecomputedTables } from './recomputed/recomputed-tables.js';
import { SlicedRead } from './sliced-read.js';

/**
 * Work on a view of the past. It is aborted by an exception and restarted whenever a part of the state has to be
 * loaded, so it must have no side effects.
 *
 * @param heldBytes estimates the memory that the view takes, or keeps the store from freeing
 * @param scope in which to call a function of the program; undefined if the store is a user's wrapper
 */
export type PastWork<A> = (view: ViewFacade, heldBytes: () => number, scope?: ReadScope) => Steps<A>;

export interface PastWorkOptions {
  readonly signal?: Abort | undefined;
  /** The reader's name in `store.holders()`. */
  readonly label: string;
  /** Tables that are loaded beforehand, with all their indexes. Reading them never restarts the work. */
  readonly preloaded?: readonly string[];
  /** True if the caller limits `heldBytes` itself. The history that it pins then makes no write fail. */
  readonly isMetered?: boolean;
  /** The option `projections` of `readAt`, unchecked. */
  readonly projections?: unknown;
  /** True if the caller needs the rows that the store has shown at that point. A recomputed table then throws. */
  readonly isRecorded?: boolean;
}

/** Runs work on the state at a point, and loads only what it reads. It also begins again after an erasure. */
export function workAt<A>(parts: PastStateParts, point: Bound, work: PastWork<A>, options: PastWorkOptions): Steps<A> {
  return new SlicedRead(parts, options.signal).steps((pacer) => attempt(parts, point, work, options, pacer));
}

function* attempt<A>(
  parts: PastStateParts,
  point: Bound,
  work: PastWork<A>,
  { label, preloaded = [], isMetered, projections, isRecorded }: PastWorkOptions,
  pacer: Pacer,
): Steps<A> {
  // A caller that has seen the batch of an erasure must not get the erased values.
  while (parts.erasures.isRunning) yield parts.erasures.whenIdle();
  const offset = yield* offsetUntil(parts, point, pacer);
  const past = new PartialState(parts.reconstruction, label, pacer, isMetered);
  const recomputed = new RecomputedTables(parts, pacer, furtherProjections(parts, projections));
  const heldBytes = (): number => past.bytes + recomputed.bytes;
  const scope = pastScope(parts);
  const onState = (state: PinnedState) => onView(parts.views.trackedOn(state), (view) => work(view, heldBytes, scope));
  const onRecorded = (state: PinnedState) =>
    isRecorded === true
      ? onState(recomputed.plan.withoutFolding(state, 'the reader needs the rows that were shown then'))
      : recomputed.run(state, onState, preloaded);
  try {
    return yield* past.run(offset, onRecorded, { preloaded: recomputed.recordedAt(offset, preloaded) });
  } finally {
    past.close();
    recomputed.close();
  }
}

function* onView<A>({ view, facade }: TrackedView, work: (view: ViewFacade) => Steps<A>): Steps<A> {
  try {
    return yield* work(facade);
  } finally {
    view.close();
  }
}

/** The work of `readAt`. */
export function queryWork(query: AnyQuery): PastWork<unknown> {
  return (view, _heldBytes, scope) => {
    const value = inReadScope(scope, () => query(view as never));
    checkNotLazy(value);
    return settled(value);
  };
}
