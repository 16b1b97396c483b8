import { forEachInSlices } from '../../features/erasure/storage/history.js';
import { eventOfTimer } from '../../features/timers/fire-timer.js';
import { nextTimeOf } from '../../features/timers/next-time.js';
import { describeStrandedTimers, type StrandedTimerParts } from '../../features/timers/stranded-timers.js';
import { messageOf } from '../../platform/error-message.js';
import { show } from '../../platform/errors.js';
import { getOrInsert } from '../../platform/collections/maps.js';

/**
 * Describes the waiting timers that a release cannot fire, with one problem for each cause. Projections and limits are
 * not tried, because they depend on the state at the due time.
 */
export async function timerProblems(parts: StrandedTimerParts, problemsMax: number): Promise<string[]> {
  const stranded = describeStrandedTimers(parts);
  if (stranded !== undefined) return [stranded];
  const { timerQueue, settings } = parts;
  const now = settings.clock();
  const byCause = new Map<string, { readonly firstKey: string; count: number }>();
  await forEachInSlices(timerQueue.due(Infinity, Infinity), (row) => {
    try {
      eventOfTimer(row, settings.events);
      nextTimeOf(row, Math.max(now, row.at), settings.repeats);
    } catch (error) {
      const cause = messageOf(error);
      if (byCause.size >= problemsMax && !byCause.has(cause)) return;
      getOrInsert(byCause, cause, () => ({ firstKey: row.timerKey, count: 0 })).count++;
    }
  });
  return [...byCause].map(([cause, { firstKey, count }]) => {
    const others = count > 1 ? ` and ${count - 1} more` : '';
    return `the timer ${show(firstKey)}${others} would be parked: ${cause}`;
  });
}
