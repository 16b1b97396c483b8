import type { Position } from '../../log/position.js';

/** The options of `timeline`. An offset means the state after its batch, and a Date the state at that time. */
export interface TimelineOptions {
  /**
   * The first state. Default: that after the first batch. If the log no longer has that batch, the timeline fails with
   * `OffsetCompacted`: pass `store.retainedFrom`.
   */
  readonly from?: number | Date | Position;
  /** The last state. A Date in the future means now. Default: the timeline goes on with new batches. */
  readonly to?: number | Date | Position;
  /**
   * The time between two points, in ms or with a unit: `'15m'`, `'1d'`, `'1mo'`. The points begin at `from` if that is
   * a Date, and otherwise when the next interval begins. Default: a point for each change of the result.
   * A live point comes with the next batch, or one second after its time; a batch that arrives later is in the next.
   */
  readonly every?: number | `${number}${'ms' | 's' | 'm' | 'h' | 'd' | 'w' | 'mo' | 'y'}`;
  /**
   * The time zone of `every`, such as `'Europe/Berlin'`. Days, weeks, months and years keep their local time when the
   * clocks change; hours and shorter units are elapsed time. Default: UTC.
   */
  readonly timeZone?: string;
}

/** The result of a query at one moment. */
export interface TimelinePoint<A> {
  /** The offset of the state. */
  readonly offset: number;
  /** In ms since 1970: the time of the interval, of the batch that changed the result, or of `from`. */
  readonly at: number;
  readonly value: A;
}
