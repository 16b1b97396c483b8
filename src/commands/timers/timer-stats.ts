import type { StoreParts } from '../../core/store-parts.js';
import { TIMERS_TABLE } from '../../codecs/schema/table-roles.js';
import type { TimerQueue } from './timer-queue.js';
import { PARKED_INDEX, WAITING_INDEX } from './timer-row.js';
import type { TimerStats } from './timer-types.js';

export interface TimerStatsParts extends Pick<StoreParts, 'engine'> {
  readonly settings: { readonly clock: () => number };
  readonly timerQueue: Pick<TimerQueue, 'isUsed' | 'due'>;
}

/** Includes the batches that are not durable yet. Undefined if the store has never had a timer. */
export function timerStats({ engine, settings, timerQueue }: TimerStatsParts): TimerStats | undefined {
  if (!timerQueue.isUsed) return undefined;
  const { registry } = engine.tables.get(TIMERS_TABLE)!;
  const sizeOf = (index: string): number => registry.find(index, Infinity).tree.size;
  const [first] = timerQueue.due(Number.MAX_SAFE_INTEGER, 1);
  return {
    waiting: sizeOf(WAITING_INDEX),
    parked: sizeOf(PARKED_INDEX),
    ...(first && { nextAt: first.at }),
    overdueMs: first === undefined ? 0 : Math.max(0, settings.clock() - first.at),
  };
}
