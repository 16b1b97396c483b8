import type { Steps } from '../../platform/async/steps.js';
import type { RunMeter } from './pausing.js';
import type { Comparator } from './values.js';

/** `firstRows` collects twice the limit, and this many rows more, before it sorts them and drops the surplus. */
const SURPLUS_MIN = 64;

/** The first rows in an order. With a small limit, most rows are compared only once, with the cutoff. */
export function* firstRows<R>(meter: RunMeter, rows: readonly R[], compare: Comparator<R>, limit: number): Steps<R[]> {
  let kept: R[] = [];
  /** The last row that was within the limit when `kept` was sorted. */
  let cutoff: R | undefined;
  for (let i = 0; i < rows.length; i++) {
    if (meter.isDue()) yield;
    if (cutoff !== undefined && compare(rows[i]!, cutoff) >= 0) continue;
    if (kept.push(rows[i]!) > 2 * limit + SURPLUS_MIN) {
      kept = (yield* meter.sort(kept, compare)).slice(0, limit);
      cutoff = kept.at(-1);
    }
  }
  return (yield* meter.sort(kept, compare)).slice(0, limit);
}
