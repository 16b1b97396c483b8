// How the entries of a state machine before rules version 3 schedule a repeating timer again. The timer keeps its due
// time if that run is overdue, or if the requested time would add a run. The request applies after that run.

import { MemoirError, show } from '../../platform/errors.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import { withScheduledNext } from '../timers/timer-meta.js';
import type { Timer } from '../timers/timer-types.js';

/** A requested time within this distance of the transaction's stands for "now", as `Date.now()` does. */
const NOW_MS = 60_000;

type Scheduled = Pick<Timer, 'at' | 'type' | 'repeat' | 'meta'>;
type Stored = Scheduled & { readonly timerKey: string };

/**
 * The timer to store in place of `old`, which has the same key. Preserves the next run of a repeating job.
 *
 * @throws `OptionInvalid` if it postpones the job. With `at: tx.at + DAY` at each start, daily deploys never run it
 */
export function withOverdueRun<T extends Scheduled>(tx: OpenTransaction, timer: T, old: Stored | undefined): T {
  const bothRepeat = old?.repeat !== undefined && timer.repeat !== undefined;
  if (!bothRepeat || tx.rules.version < 1) return timer;
  if (tx.rules.version >= 2 && (timer.at <= tx.at || followsLastRun(timer, old, tx.at)))
    return withoutExtraRun(timer, old, tx.at);
  if (timer.at <= tx.at) return timer;
  if (old.at <= tx.at) return { ...timer, at: old.at, meta: withScheduledNext(timer.meta, timer.at) };
  if (timer.at <= old.at || timer.repeat !== old.repeat || timer.type !== old.type) return timer;
  const message =
    `scheduling the repeating timer ${show(old.timerKey)} again would postpone its next run. Schedule it only if ` +
    'getTimer does not find it, or call unschedule first to move it';
  throw new MemoirError('OptionInvalid', message, { path: 'at', event: old.type, key: [old.timerKey] });
}

/** True if the requested time is about now, as `Date.now()` is, and closer to the job's last run than to its next. */
function followsLastRun({ at, repeat }: Scheduled, old: Stored, now: number): boolean {
  return at <= now + NOW_MS && typeof repeat === 'number' && repeat === old.repeat && at < old.at - repeat / 2;
}

/**
 * For a requested time that would add a run. A fixed time in the past moves the later runs to its intervals, with the
 * smallest shift. "Now" moves none, because the shifts of many starts would add up to lost or extra runs.
 */
function withoutExtraRun<T extends Scheduled>(timer: T, old: Stored, now: number): T {
  const { repeat } = timer;
  if (repeat !== old.repeat) return timer;
  if (typeof repeat !== 'number') return { ...timer, at: old.at };
  // A run leaves at most one and a half intervals until the next. A job that waits longer has not just run.
  if (old.at - now > 1.5 * repeat) return timer;
  if (timer.at >= now - NOW_MS) return { ...timer, at: old.at };
  const usual = old.at + repeat;
  const next = timer.at + Math.round((usual - timer.at) / repeat) * repeat;
  return { ...timer, at: old.at, meta: next === usual ? timer.meta : withScheduledNext(timer.meta, next) };
}
