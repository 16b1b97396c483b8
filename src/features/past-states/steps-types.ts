import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { Batch } from '../../log/batch.js';
import type { Position } from '../../log/position.js';
import type { View } from '../../projections/queries/view-types.js';

/** The batches to step through. If `from` is after `to`, they come newest first. */
export interface StepsRange {
  /** The first batch. Default: the oldest of those that `keep` allows in memory. */
  readonly from?: number | Position;
  /** The last batch, inclusive. Default: the newest one at the time of the call. */
  readonly to?: number | Position;
}

/** A batch, and a view of the state after it, which is closed when the loop goes on. */
export interface Step<S extends Tables, E extends Events = NoEvents> {
  readonly batch: Batch<S, E>;
  readonly view: View<S>;
}

/** The first state for which a condition holds. */
export interface FirstState<S extends Tables, E extends Events = NoEvents> {
  readonly offset: number;
  /**
   * The batch that made the condition true; undefined if it held already in the first state that was searched, so that
   * it may have held before.
   */
  readonly batch: Batch<S, E> | undefined;
}
