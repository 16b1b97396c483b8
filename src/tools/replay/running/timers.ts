import { TIMERS_TABLE } from '../../../codecs/schema/table-roles.js';
import { changedFields, withFields } from '../../../corrections/merge/merge-fields.js';
import { fireTimer } from '../../../commands/timers/fire-timer.js';
import type { TimerRow } from '../../../commands/timers/timer-row.js';
import type { TimerDefinitions } from '../../../commands/timers/left-timers.js';
import type { AnyChange } from '../../../log/batch.js';
import { lastTimerSerial, TIMERS_SEQUENCE } from '../../../log/system-catalog/timers.js';
import type { OpenTransaction } from '../../../txn/transaction.js';
import { changeOf } from '../../../txn/writes/row-change.js';
import { copyRow } from './bookkeeping.js';

/** The fork's timer with the key and the time of one that the store has fired. */
export function firedTimer(tx: OpenTransaction, { key, before }: AnyChange): TimerRow | undefined {
  const timer = tx.writer(TIMERS_TABLE).get(key) as TimerRow | undefined;
  return timer?.at === before!['at'] ? timer : undefined;
}

/** Repeats a firing with the fork's timer, which may have another event. */
export function repeatFiring(
  tx: OpenTransaction,
  timer: TimerRow,
  { after }: AnyChange,
  definitions: TimerDefinitions,
): void {
  fireTimer(tx, timer, timer.repeat === undefined ? undefined : (after as TimerRow | undefined)?.at, definitions);
}

/** Sets, cancels, parks or retries a timer as a batch did. Parking and retrying never create a missing timer. */
export function repeatTimerChange(tx: OpenTransaction, { key, before, after }: AnyChange): void {
  const ours = tx.writer(TIMERS_TABLE).get(key);
  const isSetOrCancelled = before === undefined || after === undefined || before['offset'] !== after['offset'];
  if (isSetOrCancelled) copyRow(tx, TIMERS_TABLE, key, after);
  else if (ours !== undefined) copyRow(tx, TIMERS_TABLE, key, withFields(ours, changedFields(before, after), after));
}

/**
 * Gives the timers that a transaction has set their original serial numbers. The key of an unnamed timer is made from
 * its number, and the batch that fires it must find the same timer in the fork.
 */
export function renumberTimers(tx: OpenTransaction, draw: (sequence: string) => number): void {
  const last = lastTimerSerial(tx.changedSequences);
  if (last === 0) return;
  const first = lastTimerSerial(tx.storedSequences) + 1;
  const serials = Array.from({ length: last - first + 1 }, () => draw(TIMERS_SEQUENCE));
  if (serials.every((serial, i) => serial === first + i)) return;
  const timers = tx.engine
    .changes(changeOf)
    .flatMap(({ table, after }) => (table === TIMERS_TABLE && after !== undefined ? [after as TimerRow] : []));
  for (const { timerKey } of timers) copyRow(tx, TIMERS_TABLE, timerKey, undefined);
  for (const timer of timers) {
    const serial = serials[timer.serial - first]!;
    const timerKey = timer.timerKey === `memoir.${timer.serial}` ? `memoir.${serial}` : timer.timerKey;
    copyRow(tx, TIMERS_TABLE, timerKey, { ...timer, timerKey, serial });
  }
}
