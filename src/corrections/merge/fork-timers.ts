import type { Row } from '../../codecs/definitions/index-definition.js';
import { TIMER_KEY } from '../../codecs/schema/table-roles.js';
import type { Meta } from '../../log/batch.js';
import { withNextSerial } from '../../log/system-catalog/timers.js';
import { MemoirError } from '../../platform/errors.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import { differsLocally, withTimerId } from '../../commands/timers/timer-meta.js';
import type { TheirChange } from './merge-changes.js';
import { changedFields, withFields } from './merge-fields.js';

/** Matches generated timer keys. The fork and its parent generate the same numbers, so these keys can collide. */
export const GENERATED_KEY = /^memoir\.\d+\+*$/;

/** Renumbers the timers that the fork has set, in their order, as if this transaction had set them. */
export function renumberTimers(tx: OpenTransaction, changes: readonly TheirChange[]): readonly TheirChange[] {
  const serialOf = ({ after }: TheirChange): number => Number(after?.['serial'] ?? 0);
  const renumbered: TheirChange[] = [];
  for (const change of changes.filter(changesTimer).sort((a, b) => serialOf(a) - serialOf(b))) {
    const { after } = change;
    if (after === undefined) renumbered.push(change);
    else withNextSerial(tx, (serial) => renumbered.push(renumber(tx, change, after, serial)));
  }
  return renumbered;
}

/** The error for merging the timers of a fork that has fired one. Its event would be lost, or emitted twice. */
export function firedTimersError(): MemoirError {
  const message =
    'the timers of a fork that has fired one cannot be merged: pass `timers: false`, or set them in a new fork, ' +
    'and call `advanceTo` only in a fork of that';
  return new MemoirError('OptionInvalid', message, { path: 'timers' });
}

/** The error for merging a fork whose rows include the writes of a timer's command, which the parent runs too. */
export function timerCommandsError(): MemoirError {
  const message =
    'a fork that has run the command of a timer cannot be merged, because its parent would run that again: repeat ' +
    'the work in a new fork, and call `advanceTo` only in a fork of that';
  return new MemoirError('OptionInvalid', message, { path: 'timers' });
}

/** False for a timer that a replay has set again as it was. */
export function changesTimer({ before, after }: TheirChange): boolean {
  return !before || !after || changedFields(before, after).some((field) => !differsLocally(field, before, after));
}

function renumber(tx: OpenTransaction, change: TheirChange, timer: Row, serial: number): TheirChange {
  const needsKey = change.before === undefined && GENERATED_KEY.test(change.key as string);
  const key = needsKey ? `memoir.${serial}` : change.key;
  const local = { [TIMER_KEY]: key, offset: tx.offset, serial, meta: withTimerId(tx, timer['meta'] as Meta, serial) };
  return { ...change, key, after: withFields(timer, Object.keys(local), local) };
}
