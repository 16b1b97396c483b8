/** The points that a chart still needs: one at each interval before `end`, and the last one after the batch `to`. */
export interface Span {
  /** The time of the first point. Times are in ms. */
  readonly from: number;
  readonly every: number;
  readonly to: number;
  /** The time of the batch `to`. */
  readonly end: number;
  /** True if the interval is too short to cover all batches. */
  readonly isCut: boolean;
}
