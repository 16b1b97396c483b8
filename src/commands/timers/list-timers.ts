import { TIMER_ROWS, TIMER_STATEMENTS, type HasTimerStatements } from './timer-statements.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import type { UntypedTableReader } from '../../engine/views/table-reader.js';
import { erasedId } from '../../log/erasure/erased-ids.js';
import { checkTimerKey } from './check-schedule.js';
import { PARKED_INDEX, timerOf, WAITING_INDEX, type TimerRow } from './timer-row.js';
import type { ListTimersOptions, Timer } from './timer-types.js';

/** A view or a transaction. */
type State = { readonly offset: number } | { random(): number };

/**
 * Lists the timers of a state, in the order of their due times.
 *
 * @param db a view, also a past one or that of a live query, or a transaction
 * @throws `OptionInvalid`, `ViewClosed`, `TransactionEnded`
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, listTimers, schedule, table } from 'memoir';
 *
 * const notes = table(t.strict({ id: t.string }), { primaryKey: 'id' });
 * const store = createStore({ tables: { notes }, events: { Reminded: t.strict({}) } });
 * store.transact((tx) => schedule(tx, 'Reminded', {}, { at: tx.at + 60_000, key: 'tea' }));
 * console.log(listTimers(store.now(), { limit: 10 }).map(({ key }) => key)); // [ 'tea' ]
 * ```
 */
export function listTimers(db: State, options: ListTimersOptions = {}): readonly Timer[] {
  checkOptions('listTimers', options, ['parked', 'limit']);
  const { parked, limit } = options;
  if (parked !== undefined && typeof parked !== 'boolean')
    throw new MemoirError('OptionInvalid', `parked must be true or false, got ${show(parked)}`, { path: 'parked' });
  const table = tableOf(db, 'listTimers');
  const indexes = parked === undefined ? [WAITING_INDEX, PARKED_INDEX] : [parked ? PARKED_INDEX : WAITING_INDEX];
  const range = limit === undefined ? {} : { limit };
  const rows = indexes.flatMap((index) => [...(table.scan(index, range) as Iterable<TimerRow>)]);
  rows.sort((a, b) => a.at - b.at || a.serial - b.serial);
  return rows.slice(0, limit).map(timerOf);
}

/**
 * Returns the waiting or parked timer with a key, or `undefined`.
 *
 * @param db a view or a transaction
 * @throws `OptionInvalid`, `ViewClosed`, `TransactionEnded`
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, getTimer, schedule, table } from 'memoir';
 *
 * const reports = table(t.strict({ id: t.string }), { primaryKey: 'id' });
 * const store = createStore({ tables: { reports }, events: { ReportDue: t.strict({}) } });
 * store.transact((tx) => {
 *   if (!getTimer(tx, 'report')) schedule(tx, 'ReportDue', {}, { at: tx.at, key: 'report', repeat: 3_600_000 });
 * });
 * ```
 */
export function getTimer(db: State, key: string): Timer | undefined {
  checkTimerKey(key);
  const table = tableOf(db, 'getTimer');
  const row = (table.get(key) ?? table.get(erasedId(key))) as TimerRow | undefined;
  return row && timerOf(row);
}

function tableOf(db: unknown, caller: string): UntypedTableReader {
  const table = (db as { readonly [TIMER_ROWS]?: UntypedTableReader } | undefined)?.[TIMER_ROWS];
  if (table !== undefined && (db as Partial<HasTimerStatements>)[TIMER_STATEMENTS]?.isAvailable !== false) return table;
  const expected = 'a view, such as store.now(), or a transaction, of a store with `events` or `commands`';
  throw new MemoirError('OptionInvalid', `the first argument of ${caller} must be ${expected}`);
}
