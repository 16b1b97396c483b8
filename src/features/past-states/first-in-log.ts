import { firstWhere, type AnyFirstState, type Condition } from './first-where.js';
import type { PastStateParts } from './past-states-feature.js';
import { SlicedRead } from './sliced-read.js';

/** As `firstWhere`, but in slices, so it also reaches the batches of a log that can only be read asynchronously. */
export async function firstInLog(parts: PastStateParts, condition: Condition): Promise<AnyFirstState | undefined> {
  return await new SlicedRead(parts, undefined).run((pacer) => firstWhere(parts, condition, undefined, pacer));
}
