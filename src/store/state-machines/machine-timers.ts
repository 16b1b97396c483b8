import type { Meta } from '../../log/batch.js';
import { PublicTransaction, type OpenTransaction } from '../../txn/transaction.js';
import type { EntryInfo } from '../../commands/command-types.js';
import { rejectionReason } from '../../commands/rejection.js';
import {
  checkDefinitionsOf,
  fireTimer,
  firingMeta,
  parkedError,
  parkTimer,
  storedMessage,
} from '../../commands/timers/fire-timer.js';
import { nextTimeOf } from '../../commands/timers/next-time.js';
import { runCommandOf } from '../../commands/timers/run-command.js';
import { commandOfTimer, type TimerRow } from '../../commands/timers/timer-row.js';
import { TIMER_STATEMENTS, type HasTimerStatements } from '../../commands/timers/timer-statements.js';
import type { TimerParts } from '../../commands/timers/timers-feature.js';

/** What the leader has decided about a due timer. Only the leader calls the functions of `repeats`. */
export interface Firing {
  readonly serial: number;
  /** The next due time; undefined if the timer does not repeat again. */
  readonly next: number | undefined;
  /** Why all nodes park the timer: the leader lacks its definitions, or has no next time for it. */
  readonly error: string | undefined;
  /** Not in the entry. Set by the node whose first attempt has rejected the command, to fire the timer without it. */
  readonly isRejected?: true;
}

/** The timer that an entry fires. */
export interface DueTimer {
  /** The properties that the timer adds to the `meta` of the entry's batch. */
  readonly meta: Meta;
  /** Why this node lacks the definitions, although the leader has them. Parking it here would let the nodes diverge. */
  readonly mismatch: string | undefined;
  readonly hasCommand: boolean;
  /** Appends the batch of the entry, which parks the timer. Returns its offset. */
  park(cause: unknown, labels: { readonly id: string; readonly meta: Meta }): number;
}

/** The maximum number of timer firings that `firings` returns at once. */
const FIRINGS_MAX = 256;

/** What the entries that fire timers read and write in the store of a state machine. */
export class MachineTimers {
  readonly #parts: TimerParts;

  constructor(parts: TimerParts) {
    this.#parts = parts;
  }

  /** When the first timer is due, in ms since 1970; Infinity if none waits. */
  next(): number {
    return this.#parts.timerQueue.next();
  }

  /** The firings of the first timers that are due at a time, in order. */
  firings(time: number): readonly Firing[] {
    return this.#parts.timerQueue.due(time, FIRINGS_MAX).map((row) => this.#firingOf(row, time));
  }

  #firingOf(row: TimerRow, time: number): Firing {
    const { repeats } = this.#parts.settings;
    try {
      return { serial: row.serial, next: nextTimeOf(row, time, repeats), error: this.#definitionError(row) };
    } catch (error) {
      return { serial: row.serial, next: undefined, error: storedMessage(error) };
    }
  }

  retry(tx: object, key: string): void {
    (tx as HasTimerStatements)[TIMER_STATEMENTS].retry(key);
  }

  /** Undefined if the timer has fired, was moved or cancelled, or is no longer the first one. */
  find({ serial, error }: Firing, at: number): DueTimer | undefined {
    const { transactions, settings } = this.#parts;
    const row = this.#first(at);
    if (row?.serial !== serial) return undefined;
    const park: DueTimer['park'] = (cause, { id, meta }) => {
      const withKey = { ...meta, parkedTimer: row.timerKey };
      const { offset } = transactions.append((tx) => parkTimer(tx, row, parkedText(tx, cause, error)), withKey, id);
      settings.onError(parkedError(row, cause));
      return offset;
    };
    return {
      meta: firingMeta(row),
      mismatch: error === undefined ? this.#definitionError(row) : undefined,
      hasCommand: commandOfTimer(row) !== undefined,
      park,
    };
  }

  /** Fires the timer that `find` has found. */
  fire(tx: { readonly at: number }, { next, error, isRejected }: Firing, entry: EntryInfo): void {
    if (error !== undefined) throw new Error(error);
    const open = PublicTransaction.openOf(tx as PublicTransaction);
    const { settings } = this.#parts;
    const row = this.#first(open.at)!;
    fireTimer(open, row, next, settings);
    if (isRejected !== true) runCommandOf(tx, row, settings, entry);
  }

  #definitionError(row: TimerRow): string | undefined {
    try {
      checkDefinitionsOf(row, this.#parts.settings);
      return undefined;
    } catch (error) {
      return storedMessage(error);
    }
  }

  #first(time: number): TimerRow | undefined {
    return this.#parts.timerQueue.due(time, 1)[0];
  }
}

/**
 * The error that a parked timer stores. It is part of the state hash, and another version of memoir, of a library or of
 * Node can reword a message. So a machine stores the text of the entry, or else a sentence that must never change.
 */
function parkedText(tx: OpenTransaction, cause: unknown, ofEntry: string | undefined): string {
  if (tx.rulesVersion < 3) return storedMessage(cause);
  return ofEntry ?? `the timer has failed with the code ${rejectionReason(cause).code}`;
}
