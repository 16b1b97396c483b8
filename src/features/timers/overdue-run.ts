// A program reschedules its repeating jobs at each start, when a run may be overdue. The timer then keeps its overdue
// time, so that the run is not lost. The newly requested time is saved in its `meta`, and applies after that run.

import { isPlainObject } from '../../codecs/values/plain-data.js';
import type { Meta } from '../../log/batch.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { Timer } from './timer-types.js';

/** A property of `meta.timer`. The batch that fires a timer replaces that object, in every version of memoir. */
const NEXT = 'memoir.next';

type Scheduled = Pick<Timer, 'at' | 'type' | 'repeat' | 'meta'>;
type Stored = Scheduled & { readonly timerKey: string };

/**
 * The timer to store in place of `old`, which has the same key. Preserves an overdue run of a repeating job.
 *
 * @throws `OptionInvalid` if it postpones the job. With `at: tx.at + DAY` at each start, daily deploys never run it
 */
export function withOverdueRun<T extends Scheduled>(tx: OpenTransaction, timer: T, old: Stored | undefined): T {
  const bothRepeat = old?.repeat !== undefined && timer.repeat !== undefined;
  if (!bothRepeat || timer.at <= tx.at || tx.rules.version < 1) return timer;
  if (old.at <= tx.at) return { ...timer, at: old.at, meta: { ...timer.meta, timer: { [NEXT]: timer.at } } };
  if (timer.at <= old.at || timer.repeat !== old.repeat || timer.type !== old.type) return timer;
  const message =
    `scheduling the repeating timer ${show(old.timerKey)} again would postpone its next run. Schedule it only if ` +
    'getTimer does not find it, or call unschedule first to move it';
  throw new MemoirError('OptionInvalid', message, { path: 'at', event: old.type, key: [old.timerKey] });
}

/** The next due time that is saved in the `meta` of a timer with an overdue run; otherwise undefined. */
export function scheduledNext({ timer }: Meta): number | undefined {
  return isPlainObject(timer) ? (timer[NEXT] as number | undefined) : undefined;
}

/** The `meta` of a timer as it was scheduled. */
export function scheduledMeta(meta: Meta): Meta {
  const { timer: _, ...scheduled } = meta;
  return scheduledNext(meta) === undefined ? meta : scheduled;
}
