// The writes that fire and park a timer, shared by stores and state machines.

import type { Row } from '../../codecs/definitions/index-definition.js';
import { nameOfId } from '../../codecs/schema-history/schema-history.js';
import { guardRow } from '../../codecs/values/row-guards.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import { keepUnknownFields } from '../../codecs/values/unknown-fields.js';
import { systemTableOfChange, TIMERS_TABLE } from '../../codecs/schema/table-roles.js';
import type { AnyBatch, AnyChange, AnyEvent, Meta } from '../../log/batch.js';
import { withNextSerial } from '../../log/system-catalog/timers.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError, releaseTooOld, show } from '../../platform/errors.js';
import { messageWithoutHints } from '../../platform/hints.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import { changeOf } from '../../txn/writes/row-change.js';
import type { EventDefinitions } from '../events/emitted-events.js';
import { storedEvent } from '../events/stored-event.js';
import { eventsOf } from '../events/transaction-events.js';
import { nameOf } from './check-command.js';
import { inputOfTimer, type TimerCommands } from './run-command.js';
import { scheduledMeta, timerIdOf, withTimerId } from './timer-meta.js';
import { commandOfTimer, typeOfCommand, type TimerRow } from './timer-row.js';

/** The most characters of an error that a parked timer stores. */
const ERROR_LENGTH_MAX = 1000;

/** The `meta` of the batch that fires a timer. */
export function firingMeta(row: TimerRow): Meta {
  const { meta, timerKey: key, at } = row;
  const command = commandOfTimer(row);
  return { ...meta, timer: command === undefined ? { at, key } : { at, command, key } };
}

/** True for the change by which a batch has fired a timer. */
export function isFiring({ meta }: Pick<AnyBatch, 'meta'>, change: AnyChange): boolean {
  const timer = meta['timer'] as Meta | undefined;
  const isNamed = timer?.['key'] === change.key && timer?.['at'] === change.before?.['at'];
  return isNamed && systemTableOfChange(change)?.name === TIMERS_TABLE;
}

/** What an undo takes back of a firing: only a timer that its command has set under the same key. */
export function withoutFiring(firing: AnyChange): readonly AnyChange[] {
  const isSetAgain = firing.after !== undefined && firing.after['offset'] !== firing.before!['offset'];
  return isSetAgain ? [{ ...firing, kind: 'insert', before: undefined }] : [];
}

/** The name of the command that a timer has run in a batch; undefined for any other batch. */
export function commandOfFiring(batch: AnyBatch): string | undefined {
  const firing = batch.changes.find((change) => isFiring(batch, change));
  return firing && commandOfTimer(firing.before as TimerRow);
}

/** Emits the event of a timer, if it has one, and removes the timer or moves it to its next time. */
export function fireTimer(
  tx: OpenTransaction,
  row: TimerRow,
  next: number | undefined,
  { events, commands }: Pick<TimerCommands, 'commands'> & { readonly events: EventDefinitions },
): void {
  const name = commandOfTimer(row);
  if (name === undefined) {
    const { type, data, stream } = eventOfTimer(row, events);
    eventsOf(tx).emitted.emit(type, data, { stream }, 'normalize');
  }
  const timers = tx.writer(TIMERS_TABLE);
  if (next === undefined) return void timers.delete(row.timerKey);
  // The timer takes the first name of its command, so that a later release can remove an old name.
  const command = name === undefined ? undefined : commands.get(name);
  const type = command === undefined ? row.type : typeOfCommand(nameOf(commands, command));
  withNextSerial(tx, (serial) => {
    const meta = withTimerId(tx, scheduledMeta(row.meta), serial, timerIdOf(row.meta));
    timers.update(row.timerKey, { at: next, type, meta, serial });
  });
}

/** Throws if this release lacks the event type, the command or its version, or if the data do not fit. */
export function checkDefinitionsOf(
  row: TimerRow,
  settings: TimerCommands & { readonly events: EventDefinitions },
): void {
  if (commandOfTimer(row) === undefined) eventOfTimer(row, settings.events);
  else inputOfTimer(row, settings);
}

function eventOfTimer(row: TimerRow, events: EventDefinitions): AnyEvent {
  refuseNewerVersion(row, events);
  return storedEvent(events, { ...row, stream: row.stream, position: undefined });
}

function refuseNewerVersion({ type, version }: TimerRow, events: EventDefinitions): void {
  const steps = events.get(type)?.migrations.length ?? Infinity;
  if (version <= steps + 1) return;
  const reason = `event ${type}: was scheduled in version ${version}, which this release does not have`;
  throw releaseTooOld(reason, reason, { event: type });
}

/** Parks a timer, and returns the change. This is not a statement, so no limit can refuse it. */
export function parkTimer(tx: OpenTransaction, row: TimerRow, error: string): readonly AnyChange[] {
  const table = tx.engine.tables.get(TIMERS_TABLE)!;
  const fields = { ...row, parked: { at: tx.at, error } };
  const parked = table.definition.normalize(fields, new TraversalLimits('RowInvalid')) as Row;
  keepUnknownFields(row, parked);
  guardRow(parked, tx.guards);
  table.prepare(parked);
  tx.bytes += table.rowSize.of(parked);
  tx.engine.put(table, [row.timerKey], table.slotOf([row.timerKey]), parked);
  return tx.engine.changes(changeOf);
}

/** The error message that a parked timer stores. */
export function storedMessage(error: unknown): string {
  return messageWithoutHints(error).slice(0, ERROR_LENGTH_MAX).toWellFormed();
}

/** The error that `onError` gets when a timer is parked. */
export function parkedError(row: TimerRow, cause: unknown): MemoirError {
  const { timerKey } = row;
  const type = nameOfId(row.type);
  const subject = commandOfTimer(row) === undefined ? { event: type } : { path: `commands.${type}` };
  const message =
    `the timer ${show(timerKey)} for ${show(type)} cannot fire, and is parked: ${messageOf(cause)}. Remove the ` +
    'cause and call retryTimer, or cancel it with unschedule';
  return new MemoirError('TimerParked', message, { reason: 'TimerParked', key: [timerKey], ...subject, cause });
}
