import type { Events } from '../../codecs/definitions/event-types.js';
import type { WrittenOf } from '../../codecs/standard-schema/standard-types.js';
import { MemoirError } from '../../platform/errors.js';
import { TIMER_STATEMENTS, type HasTimerStatements, type TimerStatements } from './timer-statements.js';
import type { Emitter } from '../../txn/transaction-types.js';
import type { OwnInputOf } from '../command-types.js';
import type { ScheduleOptions } from './timer-types.js';

/** The `tx` of a transaction or a command, in a store with or without events. */
type Scheduler<E extends Events> = Emitter<E> | { nextId(name: string): number };

/**
 * Sets a timer that runs a command. When it is due, one transaction removes the timer and runs the handler, exactly
 * once, as the user `{ id: 'memoir.node' }`, without calling `allow`. A `Rejection` undoes the handler's writes and
 * completes that firing: its batch has `outcome: 'rejected'` and the `code` in its `meta`. Any other error parks the
 * timer. If the handler needs a projection that is being rebuilt, the timer and all later ones wait for it. The batch
 * that fires a timer has `meta.timer`, with its `key` and its due time `at`. Timers do not keep the process alive.
 *
 * The timer stores the name of the command, and the input with its version, which `upcasts` convert. A timer that such
 * a handler sets is due 1 ms after `tx.at` or later. Keys, limits, undo and releases are as for a timer with an event.
 *
 * To rename a command, list it under both names, the new one first, until each of its old timers has fired once. After
 * a rollback, timers with a higher version of the input wait for the newer release.
 *
 * An erasure changes a timer's input according to the command's `personal` as it was declared when the timer was set,
 * and otherwise searches the input. A replay copies the writes of a timer's command instead of running the command
 * again, and lists the command in the warning `skipped`, which stops a merge until you accept that warning.
 *
 * @param command one of the store's `commands`. If it has several names, the timer stores the first
 * @param input it is checked and copied at once. It must not have a field that the command's `omit` names
 * @throws `OptionInvalid`, `RowInvalid`, `DefinitionInvalid`, `MetaInvalid`, `RowTooLarge`, `TransactionEnded`
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, schedule, table } from 'memoir';
 * import { commandOn } from 'memoir/commands';
 *
 * const tables = { orders: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const cancel = commandOn(tables)(t.string, (tx, id) => void tx.orders.delete(id));
 * const store = createStore({ tables, commands: { cancel } });
 * store.transact((tx) => {
 *   tx.orders.insert({ id: 'o1' });
 *   schedule(tx, cancel, 'o1', { at: tx.at + 15 * 60_000, key: 'pay-o1' });
 * });
 * console.log(store.stats().timers?.waiting); // 1
 * ```
 */
export function schedule<E extends Events, C extends { readonly handler: (...args: never) => unknown }>(
  tx: Scheduler<E>,
  command: C,
  input: OwnInputOf<C>,
  options: Omit<ScheduleOptions, 'stream'>,
): void;
/**
 * Sets a timer that emits an event. When it is due, a transaction of its own removes it and emits its event, exactly
 * once. A timer that has the same key is replaced. Timers with equal times fire in the order in which they were set.
 *
 * A repeating timer that is scheduled again with the same key and `repeat` keeps its due time, and takes the new event,
 * data, `stream` and `meta`. So a program can schedule its jobs at each start. To move such a timer, or to run it now,
 * call `unschedule` first.
 *
 * A timer has at most 64 KiB, and counts towards the limits of the store. It is parked if its transaction fails, if the
 * release lacks its event type or its function in `repeats`, or if that function throws or returns no later time. A log
 * that is full or cannot be reached parks nothing: the store tries again. Dropping an event type removes no timer:
 * cancel it, or it keeps its data. A new type of that name does not fire it. A timer is also parked if the log cannot
 * store its event, as Avro cannot a bigint of more than 64 bits. Timers are not synced to clients: the local run of a
 * command ignores this call, and one that reads timers waits for the server.
 *
 * Undo restores timers like rows. Undoing a cancellation sets the timer again. Undoing `schedule` fails with `Conflict`
 * once the timer has fired or changed, and undoing the batch that fired it does not bring it back. If an erasure
 * hashes a key, the timer still fires, and the old key still finds it. Make keys and stream names from ids.
 *
 * After you restore a backup, or a database fails over, a timer can fire again, because the store has lost the record
 * of its firing. If the timer triggers an effect, such as an email, the effect's handler gets the same idempotency key
 * as before, so the email service can ignore the duplicate. The key changes only if the event differs, or a command
 * emits it in another order. If the restore has also lost the transaction that scheduled the timer, scheduling it again
 * creates a new timer, with new keys.
 *
 * Timers need their event type, and their name in `repeats`. Deploy these to all writers before you schedule such a
 * timer. An older release parks it until the newer one is back.
 *
 * @param type a name in the store's `events`
 * @param data data of that type; they are checked and copied at once
 * @throws `EventUnknown`, `EventInvalid`, `OptionInvalid`, `MetaInvalid`, `RowTooLarge`, `TransactionEnded`
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, schedule, table } from 'memoir';
 *
 * const orders = table(t.strict({ id: t.string }), { primaryKey: 'id' });
 * const store = createStore({ tables: { orders }, events: { PaymentOverdue: t.strict({ order: t.string }) } });
 * store.transact((tx) => {
 *   tx.orders.insert({ id: 'o1' });
 *   schedule(tx, 'PaymentOverdue', { order: 'o1' }, { at: tx.at + 15 * 60_000, key: 'pay-o1' });
 * });
 * console.log(store.stats().timers?.waiting); // 1
 * ```
 */
export function schedule<E extends Events, N extends keyof E & string>(
  tx: Emitter<E>,
  type: N,
  data: WrittenOf<E[N]>,
  options: ScheduleOptions,
): void;
export function schedule(tx: unknown, what: unknown, data: unknown, options: unknown): void {
  statementsOf(tx, 'schedule').schedule(what, data, options);
}

/**
 * Cancels a waiting or parked timer as part of a transaction. Does nothing if no timer has the key.
 *
 * @throws `OptionInvalid`, `TransactionEnded`
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table, unschedule } from 'memoir';
 *
 * const payments = table(t.strict({ order: t.string }), { primaryKey: 'order' });
 * const store = createStore({ tables: { payments }, events: { PaymentOverdue: t.strict({ order: t.string }) } });
 * store.transact((tx) => {
 *   tx.payments.insert({ order: 'o1' });
 *   unschedule(tx, 'pay-o1');
 * });
 * ```
 */
export function unschedule<E extends Events>(tx: Scheduler<E>, key: string): void {
  statementsOf(tx, 'unschedule').unschedule(key);
}

/**
 * Unparks a timer, and keeps its old due time. Does nothing if no parked timer has the key.
 *
 * A parked timer does not fire, does not repeat, and blocks no other timer. It keeps the message in `parked.error`. On
 * a machine of `createFsm`, that text may have only the error's code, and `onError` gets the cause.
 *
 * @throws `OptionInvalid`, `TransactionEnded`
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, listTimers, retryTimer, table } from 'memoir';
 *
 * const jobs = table(t.strict({ id: t.string }), { primaryKey: 'id' });
 * const store = createStore({ tables: { jobs }, events: { JobDue: t.strict({ id: t.string }) } });
 * store.transact((tx) => {
 *   for (const { key } of listTimers(tx, { parked: true })) retryTimer(tx, key);
 * });
 * ```
 */
export function retryTimer<E extends Events>(tx: Scheduler<E>, key: string): void {
  statementsOf(tx, 'retryTimer').retry(key);
}

function statementsOf(tx: unknown, caller: string): TimerStatements {
  const statements = (tx as Partial<HasTimerStatements> | undefined)?.[TIMER_STATEMENTS];
  if (statements !== undefined) return statements;
  throw new MemoirError(
    'OptionInvalid',
    `the first argument of ${caller} must be the tx of a transaction or a command. Folds and the stores of ` +
      'memoir/core have no timers',
  );
}
