import type { Row } from '../../codecs/definitions/index-definition.js';
import { TIMER_KEY } from '../../codecs/schema/timers-schema.js';
import { equalRows } from '../../codecs/values/unknown-fields.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import { withNextSerial } from '../timers/timer-writer.js';
import type { TheirChange } from './merge-changes.js';
import { changedFields, withFields } from './merge-fields.js';

/** The fields of a timer that have a meaning only in the log where it was set. */
const LOCAL_FIELDS = ['offset', 'serial'];

/** The key of a timer that was set without one. Both sides count the same numbers. */
const GENERATED_KEY = /^memoir\.\d+\+*$/;

/** The fork's changes of timers, as if this transaction set the timers, in their order. */
export function renumberTimers(tx: OpenTransaction, changes: readonly TheirChange[]): readonly TheirChange[] {
  const serialOf = ({ after }: TheirChange): number => Number(after?.['serial'] ?? 0);
  const renumbered: TheirChange[] = [];
  for (const change of changes.filter(changesTimer).sort((a, b) => serialOf(a) - serialOf(b))) {
    const { after } = change;
    if (after === undefined) renumbered.push(change);
    else withNextSerial(tx, (serial) => renumbered.push(renumber(change, after, tx.offset, serial)));
  }
  return renumbered;
}

/** The keys of the timers whose events are the parent's to emit: it keeps them, or has fired or changed them itself. */
export function timersOfParent(
  tx: OpenTransaction,
  changes: readonly TheirChange[],
  areMerged: boolean,
): ReadonlySet<unknown> {
  const isHandedOver = ({ table, key, before }: TheirChange): boolean =>
    areMerged && equalRows(before, tx.engine.tables.get(table)!.rowByKey([key as string]));
  return new Set(
    changes.filter((change) => change.before !== undefined && !isHandedOver(change)).map(({ key }) => key),
  );
}

/** False for a timer that a replay has set again as it was. */
function changesTimer({ before, after }: TheirChange): boolean {
  return !before || !after || changedFields(before, after).some((field) => !LOCAL_FIELDS.includes(field));
}

function renumber(change: TheirChange, timer: Row, offset: number, serial: number): TheirChange {
  const needsKey = change.before === undefined && GENERATED_KEY.test(change.key as string);
  const key = needsKey ? `memoir.${serial}` : change.key;
  return {
    ...change,
    key,
    after: withFields(timer, [TIMER_KEY, ...LOCAL_FIELDS], { [TIMER_KEY]: key, offset, serial }),
  };
}
