// A program reschedules its repeating jobs at each start, when a run may be overdue. The timer then keeps its overdue
// time, so that the run is not lost. The newly requested time is saved in its `meta`, and applies after that run.

import { isPlainObject } from '../../codecs/values/plain-data.js';
import type { Meta } from '../../log/batch.js';
import { show } from '../../platform/errors.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { Timer } from './timer-types.js';

/** A property of `meta.timer`. The batch that fires a timer replaces that object, in every version of memoir. */
const NEXT = 'memoir.next';

type Scheduled = Pick<Timer, 'at' | 'type' | 'repeat' | 'meta'>;
type Stored = Scheduled & { readonly timerKey: string };

const machines = new WeakSet<Engine>();

/** Makes a state machine drop overdue runs with a warning: all versions of memoir must reach the same state. */
export function dropOverdueRunsIn(engine: Engine): void {
  machines.add(engine);
}

/** The timer to store in place of `old`, which has the same key. Preserves an overdue run of a repeating job. */
export function withOverdueRun<T extends Scheduled>(tx: OpenTransaction, timer: T, old: Stored | undefined): T {
  const isSameJob = old?.repeat !== undefined && timer.repeat !== undefined && timer.type === old.type;
  if (isSameJob && old.at > tx.at) warnIfPostponed(tx, timer, old);
  if (!isSameJob || old.at > tx.at || timer.at <= tx.at) return timer;
  if (!machines.has(tx.engine)) return { ...timer, at: old.at, meta: { ...timer.meta, timer: { [NEXT]: timer.at } } };
  const message = (): string =>
    `scheduling the repeating timer ${show(old.timerKey)} again has dropped its overdue run. Schedule it only if ` +
    'getTimer does not find it, or call unschedule first if the run is not needed';
  tx.engine.warn('OverdueRunDropped', { event: old.type, key: [old.timerKey] }, message);
  return timer;
}

/** Warns if rescheduling postpones a job. With `at: tx.at + DAY` at each start, daily deploys would never run it. */
function warnIfPostponed(tx: OpenTransaction, { at, repeat }: Scheduled, old: Stored): void {
  if (repeat !== old.repeat || at <= old.at) return;
  const message = (): string =>
    `scheduling the repeating timer ${show(old.timerKey)} again has put its next run off. If each start does that, ` +
    'it may never run: schedule it only if getTimer does not find it. To move it, call unschedule first';
  tx.engine.warn('RunPostponed', { event: old.type, key: [old.timerKey] }, message);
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
