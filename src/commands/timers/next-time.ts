import { MemoirError, show } from '../../platform/errors.js';
import { ignoreRejection, isThenable } from '../../platform/async/promises.js';
import { toTime } from './check-schedule.js';
import { scheduledNext } from './timer-meta.js';
import { timerOf, type TimerRow } from './timer-row.js';
import type { NextTime } from './timer-types.js';

/**
 * When a timer that fires now is due again; undefined if it ends. Times that it has missed are skipped. Firing them all
 * would flood a store after downtime.
 *
 * @throws `DefinitionInvalid`, and what the function of the timer throws
 */
export function nextTimeOf(row: TimerRow, now: number, repeats: ReadonlyMap<string, NextTime>): number | undefined {
  const { repeat } = row;
  if (repeat === undefined) return undefined;
  const at = scheduledNext(row.meta) ?? row.at;
  if (at > now) return at;
  if (typeof repeat === 'number') {
    const missed = Math.floor((now - at) / repeat);
    return toTime(at + (missed + 1) * repeat);
  }
  const path = `repeats.${repeat}`;
  const nextTime = repeats.get(repeat);
  if (nextTime === undefined)
    throw new MemoirError('DefinitionInvalid', `\`repeats\` has no function ${show(repeat)}`, { path });
  const result: unknown = nextTime(new Date(now), timerOf(row));
  if (result === null) return undefined;
  if (isThenable(result)) ignoreRejection(result);
  const next = toTime(result);
  if (next !== undefined && next > now) return next;
  const message = `${path} must return a time after ${new Date(now).toISOString()}, or null, got ${show(result)}`;
  throw new MemoirError('DefinitionInvalid', message, { path });
}
