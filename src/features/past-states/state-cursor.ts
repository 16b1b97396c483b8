import type { BatchReader } from '../../log/archive.js';
import type { RetainedLog } from '../../log/retained-log.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';
import type { Steps } from '../../platform/async/steps.js';
import type { PinnedState } from '../../projections/views/view.js';
import type { ReplayedRange } from './replayed-range.js';
import type { Retention } from '../../projections/history/retention.js';
import type { StateReconstruction } from './state-reconstruction.js';

export interface StateCursorParts {
  readonly retained: RetainedLog;
  readonly retention: Retention;
  readonly reconstruction: StateReconstruction;
}

/**
 * Visits the states of a store in one direction. Where row versions are no longer in memory, the first state is
 * rebuilt, and each further one takes only the batches in between: unlike `StateReconstruction.stateAt`, the cursor
 * keeps no state that it has left.
 */
export class StateCursor {
  readonly #parts: StateCursorParts;
  readonly #isForward: boolean;
  readonly #label: string;
  /** The rebuilt state that was visited last. */
  #rebuilt: ReplayedRange | undefined;
  #generation = -1;
  readonly #pacer: Pacer;
  readonly #batches: BatchReader;

  /** @param label names the reader among the holders of history */
  constructor(parts: StateCursorParts, isForward: boolean, label: string, pacer: Pacer) {
    this.#pacer = pacer;
    this.#batches = parts.retained.reader(pacer);
    this.#parts = parts;
    this.#isForward = isForward;
    this.#label = label;
  }

  /** The state at an offset. The caller must release it before the next call. */
  *moveTo(offset: number): Steps<PinnedState> {
    const { retained, retention, reconstruction } = this.#parts;
    if (offset >= retention.oldestInMemory) {
      this.#rebuilt = undefined;
      return retention.pinState(offset, this.#label);
    }
    if (retained.archive !== undefined) yield* retained.archive.inspectState(offset, this.#pacer);
    const { generation } = reconstruction;
    if (
      this.#rebuilt === undefined ||
      generation !== this.#generation ||
      !reconstruction.canShow(offset, this.#rebuilt)
    )
      this.#rebuilt = yield* reconstruction.movableState(offset, this.#isForward, this.#pacer);
    this.#generation = generation;
    yield* this.#rebuilt.skipTo(offset, this.#batches);
    return this.#rebuilt.stateAt(offset);
  }
}
