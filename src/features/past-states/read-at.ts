import { offsetOf, type Position } from '../../log/position.js';
import type { Abort } from '../../platform/async/abort.js';
import { settled, type Steps } from '../../platform/async/steps.js';
import { SYNC, type Pacer } from '../../platform/scheduling/pacer.js';
import { checkNotLazy } from '../../projections/views/lazy-result.js';
import type { PinnedState, ViewFacade } from '../../projections/views/view.js';
import { PartialState } from './partial/partial-state.js';
import type { AnyQuery } from './partial/state-walk.js';
import type { PastStateParts } from './past-states-feature.js';
import { SlicedRead } from './sliced-read.js';

/**
 * Work on a view of the past. It is ended by an exception and begun again whenever a part of the state has to be
 * loaded, so it must keep nothing from a run but its result.
 *
 * @param heldBytes estimates the memory that the view takes, or keeps the store from freeing
 */
export type PastWork<A> = (view: ViewFacade, heldBytes: () => number) => Steps<A>;

export interface PastWorkOptions {
  readonly signal?: Abort | undefined;
  /** Names the reader among the holders of history. */
  readonly label: string;
  /** Tables that are loaded beforehand, with all their indexes. Reading them never ends a run. */
  readonly preloaded?: readonly string[];
  /** True if the caller limits `heldBytes` itself. The history that it pins then makes no write fail. */
  readonly isMetered?: boolean;
}

/** Runs work on the state at a point, and loads only what it reads. It also begins again after an erasure. */
export function* workAt<A>(
  parts: PastStateParts,
  point: number | Date | Position,
  work: PastWork<A>,
  { signal, label, preloaded = [], isMetered }: PastWorkOptions,
): Steps<A> {
  return yield* new SlicedRead(parts, signal).steps(function* (pacer) {
    // A caller that has seen the batch of an erasure must not get the erased values.
    while (parts.erasures.isRunning) yield parts.erasures.whenIdle();
    const offset = yield* offsetAt(parts, point, pacer);
    const past = new PartialState(parts.reconstruction, label, pacer, isMetered);
    function* onView(state: PinnedState): Steps<A> {
      const { view, facade } = parts.views.trackedOn(state);
      try {
        return yield* work(facade, () => past.bytes);
      } finally {
        view.close();
      }
    }
    try {
      return yield* past.run(offset, onView, { preloaded });
    } finally {
      past.close();
    }
  });
}

/** The work of `readAt`. */
export function queryWork(query: AnyQuery): PastWork<unknown> {
  return (view) => {
    const value = query(view as never);
    checkNotLazy(value);
    return settled(value);
  };
}

export function* offsetAt(parts: PastStateParts, point: number | Date | Position, pacer: Pacer): Steps<number> {
  const { retained, views } = parts;
  if (!(point instanceof Date)) return offsetOf(retained, point);
  // The search reads some twenty entries. From a file, that takes less time than as many turns of the event loop.
  return yield* views.offsetAt(point, retained.archive?.isSync === true ? SYNC : pacer);
}
