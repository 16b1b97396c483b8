import type { Skipped } from '../../log/history/skipped.js';

/**
 * What the scrub has found for a projection. The scrub folds each projection again, compares all its rows, and
 * repairs them; see the option `scrub`.
 */
export interface ScrubStats {
  readonly projection: string;
  /**
   * `verified`: the rows were equal, or are repaired. `different`: they could not be repaired, and `onError` has got
   * `FoldChanged` or `HiddenState`. `pending`: the comparison or the repair waits, or runs.
   */
  readonly state: 'verified' | 'different' | 'pending' | 'skipped';
  /** For `verified` and `different`: the offset of the state that was compared. */
  readonly offset?: number;
  /** For `skipped`: why the rows were not compared, or may rightly differ. */
  readonly reason?: Skipped['reason'];
  /** For `skipped`: the reason in words. */
  readonly message?: string;
}
