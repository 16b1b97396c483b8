import { TIMERS_TABLE } from '../../codecs/schema/table-roles.js';
import { nameOfId } from '../../codecs/schema-history/schema-history.js';
import { isPlainObject, sizeOf } from '../../codecs/values/plain-data.js';
import { unknownFieldsOf } from '../../codecs/values/unknown-fields.js';
import { erasedId } from '../../log/erasure/erased-ids.js';
import { erasureOffset } from '../../log/system-catalog/erasures.js';
import { withNextSerial } from '../../log/system-catalog/timers.js';
import { MemoirError, show } from '../../platform/errors.js';
import { TIMER_STATEMENTS, type HasTimerStatements, type TimerStatements } from './timer-statements.js';
import { PublicTransaction, type OpenTransaction } from '../../txn/transaction.js';
import type { UntypedTableWriter } from '../../txn/writes/table-writer.js';
import type { AnyCommand } from '../command-types.js';
import { checkStream } from '../events/emitted-events.js';
import { EmittingTransaction, eventsOf } from '../events/transaction-events.js';
import { checkTimerCommand } from './check-command.js';
import { checkMilliseconds, checkSchedule, checkTimerKey } from './check-schedule.js';
import { withOverdueRun } from '../upgrade/overdue-run.js';
import { scheduledNext, timerIdOf, withScheduledNext, withTimerId } from './timer-meta.js';
import type { TimerRow } from './timer-row.js';
import { timerTableIn } from './timer-table.js';
import { platform } from '../../platform/platform.js';
import { checkInputSize } from '../../codecs/values/input-limits.js';
import type { SizeLimit } from '../../codecs/values/traversal-limits.js';

/** The maximum size of a timer. The batch that parks it contains its row twice, and must fit in every log. */
const TIMER_BYTES_MAX = 2 ** 16;

/** Where the measuring of a timer's options stops, before they are copied. */
const OPTIONS_LIMIT: SizeLimit = {
  bytes: 2 ** 23,
  code: 'RowTooLarge',
  message: `has far more than ${TIMER_BYTES_MAX} bytes: keep large data in a row, and give the timer its key`,
};

type TimerTable = Pick<UntypedTableWriter, 'get' | 'has' | 'put' | 'update' | 'delete'>;

/** A timer whose options and event are checked. */
type NewTimer = Omit<TimerRow, 'timerKey' | 'offset' | 'serial'> & { readonly timerKey: string | undefined };

/** A checked statement, which can be applied to several transactions. */
export type TimerWrite = (tx: OpenTransaction, table: TimerTable) => void;

/** What a transaction can schedule. */
export interface Schedulable {
  readonly events: ReadonlyMap<string, unknown>;
  readonly commands: ReadonlyMap<string, AnyCommand>;
}

/** By the engine of each store. Stores share the class of their transactions, so that cannot hold them. */
export const storeDefinitions = new WeakMap<OpenTransaction['engine'], Schedulable>();

/** Checks the statements of a transaction on timers, and applies them. */
export class TimerWriter implements TimerStatements {
  readonly #tx: OpenTransaction;
  readonly #definitions: Schedulable;
  readonly #table: TimerTable | undefined;
  readonly #applied: TimerWrite[] | undefined;

  /**
   * @param table undefined if the store cannot have timers
   * @param applied collects the statements, for a transaction that repeats them at its commit
   */
  constructor(tx: OpenTransaction, definitions: Schedulable, table: TimerTable | undefined, applied?: TimerWrite[]) {
    this.#tx = tx;
    this.#definitions = definitions;
    // Under rules version 0, a machine without events has no timers.
    this.#table = definitions.events.size > 0 || tx.rules.version >= 1 ? table : undefined;
    this.#applied = applied;
  }

  get isAvailable(): boolean {
    return this.#table !== undefined;
  }

  schedule(type: unknown, data: unknown, options: unknown): void {
    const { events, commands } = this.#definitions;
    if (this.#tx.rules.version >= 1 && commands.has(type as string) && !events.has(type as string))
      throw new MemoirError('EventUnknown', `${show(type)} is a command: pass the command itself, not its name`);
    const isCommand = this.#tx.rules.version >= 1 && isPlainObject(type);
    const content = isCommand
      ? checkTimerCommand(this.#tx, commands, type as unknown as AnyCommand, data)
      : eventsOf(this.#tx).emitted.check(type, data);
    if (this.#tx.guards.version >= 1) checkInputSize('a timer', options, OPTIONS_LIMIT);
    // Use a random key in `transactAsync`: concurrent transactions would get the same serial number, and conflict.
    const newKey = this.#applied && `memoir.${platform.lineage()}`;
    const { key: timerKey = newKey, ...fields } = checkSchedule(options);
    if (this.#tx.rules.version >= 1) checkMilliseconds(fields.at, this.#tx.at);
    if (isCommand && fields.stream !== undefined) {
      const message = 'a timer that runs a command has no `stream`: emit into the stream in the handler';
      throw new MemoirError('OptionInvalid', message, { path: 'stream' });
    }
    if (fields.stream !== undefined) checkStream(fields.stream);
    const timer = { timerKey, ...fields, at: notBeforeNextRound(this.#tx, fields.at), ...content } as NewTimer;
    checkSize(timer);
    this.#apply((tx, table) => putTimer(tx, table, timer));
  }

  unschedule(key: unknown): void {
    checkTimerKey(key);
    this.#apply((tx, table) => deleteTimer(tx, table, storedKey(tx, table, key)));
  }

  retry(key: unknown): void {
    checkTimerKey(key);
    this.#apply((tx, table) => {
      const stored = storedKey(tx, table, key);
      if (table.get(stored)?.['parked'] === undefined) return;
      withNextSerial(tx, (serial) => table.update(stored, { parked: undefined, serial }));
    });
  }

  #apply(write: TimerWrite): void {
    if (this.#table === undefined) {
      const needs = `\`events\` or \`commands\`, and no table of its own with the name ${TIMERS_TABLE}`;
      throw new MemoirError('OptionInvalid', `this store cannot have timers: it needs ${needs}`);
    }
    write(this.#tx, this.#table);
    this.#applied?.push(write);
  }
}

/** The `tx` that a body gets in a store with all features. */
export class SchedulingTransaction extends EmittingTransaction implements HasTimerStatements {
  get [TIMER_STATEMENTS](): TimerStatements {
    const tx = PublicTransaction.openOf(this, 'indirect');
    return timerWriterOf(tx, storeDefinitions.get(tx.engine)!);
  }
}

export function timerWriterOf(tx: OpenTransaction, definitions: Schedulable): TimerWriter {
  return new TimerWriter(tx, definitions, timerTableIn(tx.engine.tables) && tx.writer(TIMERS_TABLE));
}

/**
 * A timer that the command of a timer sets is due after that transaction. Otherwise, a command that schedules itself
 * for a past time would always be first, and no other timer would fire.
 */
function notBeforeNextRound(tx: OpenTransaction, at: number): number {
  const { timer } = tx.meta;
  if (!isPlainObject(timer) || timer['command'] === undefined || tx.rules.version < 1) return at;
  return Math.max(at, tx.at + 1);
}

function putTimer(tx: OpenTransaction, table: TimerTable, timer: NewTimer): void {
  withNextSerial(tx, (serial) => {
    const timerKey = timer.timerKey === undefined ? freeKey(table, serial) : storedKey(tx, table, timer.timerKey);
    const replaced = table.get(timerKey) as TimerRow | undefined;
    const kept = tx.rules.version < 3 ? withOverdueRun(tx, timer, replaced) : withKeptDueTime(timer, replaced);
    // A timer that keeps its due time keeps its id, since a program may schedule it again after a restore.
    const meta = withTimerId(tx, kept.meta, serial, replaced?.at === kept.at ? timerIdOf(replaced.meta) : undefined);
    // Delete first: `put` would copy the old event's fields that only another release defines to the new event.
    if (replaced !== undefined && unknownFieldsOf(replaced) !== undefined) table.delete(timerKey);
    table.put({ ...kept, meta, timerKey, offset: tx.offset, serial });
  });
}

/** A program schedules its jobs at each start, so a timer with the same key and `repeat` keeps its due time. */
function withKeptDueTime(timer: NewTimer, old: TimerRow | undefined): NewTimer {
  if (old?.repeat === undefined || old.repeat !== timer.repeat) return timer;
  // Earlier rules may have stored the due time after the next run, too.
  const next = scheduledNext(old.meta);
  return { ...timer, at: old.at, meta: next === undefined ? timer.meta : withScheduledNext(timer.meta, next) };
}

/** Deletes a timer. Its `parked` field was written without limits, so it does not count against `batchBytesMax`. */
function deleteTimer(tx: OpenTransaction, table: TimerTable, key: string): void {
  const parked = table.get(key)?.['parked'];
  if (parked !== undefined) tx.bytes -= sizeOf({ parked });
  table.delete(key);
}

/** The key under which a timer is stored: its hash, if an erasure has replaced it. */
function storedKey(tx: OpenTransaction, table: TimerTable, key: string): string {
  if (tx.rules.version < 1 || erasureOffset(tx.storedSequences) === undefined || table.has(key)) return key;
  return table.has(erasedId(key)) ? erasedId(key) : key;
}

function freeKey(table: TimerTable, serial: number): string {
  let key = `memoir.${serial}`;
  while (table.has(key)) key += '+';
  return key;
}

function checkSize(timer: NewTimer): void {
  const actual = sizeOf(timer);
  if (actual <= TIMER_BYTES_MAX) return;
  const message =
    `the timer for ${show(nameOfId(timer.type))} has about ${actual} bytes, and the limit is ${TIMER_BYTES_MAX}: ` +
    'keep large data in a row, and give the timer its key';
  throw new MemoirError('RowTooLarge', message, { limit: TIMER_BYTES_MAX, actual });
}
