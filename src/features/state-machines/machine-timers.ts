import type { Meta } from '../../log/batch.js';
import { PublicTransaction } from '../../txn/transaction.js';
import { LEFT_PREFIX } from '../events/stored-event.js';
import { eventOfTimer, fireTimer, firingMeta, parkedError, parkTimer, storedMessage } from '../timers/fire-timer.js';
import { hasDefinitionsFor } from '../timers/left-timers.js';
import { nextTimeOf } from '../timers/next-time.js';
import type { TimerRow } from '../timers/timer-row.js';
import { TIMER_STATEMENTS, type HasTimerStatements } from '../timers/timer-statements.js';
import type { TimerParts } from '../timers/timers-feature.js';

/** What the leader has decided about a due timer. Only the leader calls the functions of `repeats`. */
export interface Firing {
  readonly serial: number;
  /** The next due time; undefined if the timer does not repeat again. */
  readonly next: number | undefined;
  /** Why all nodes park the timer: the leader cannot make its event, or has no next time for it. */
  readonly error: string | undefined;
}

/** The timer that an entry fires. */
export interface DueTimer {
  /** The properties that the timer adds to the `meta` of the entry's batch. */
  readonly meta: Meta;
  /** Why this node cannot make the event, although the leader can. Parking it here would let the nodes diverge. */
  readonly mismatch: string | undefined;
  /** Appends the batch of the entry, which parks the timer. Returns its offset. */
  park(cause: unknown, labels: { readonly id: string; readonly meta: Meta }): number;
}

/** The maximum number of timer firings that `firings` returns at once. */
const FIRINGS_MAX = 256;

/** What the entries that fire timers read and write in the store of a state machine. */
export class MachineTimers {
  readonly #parts: TimerParts;
  readonly #isHosted: boolean;

  /** @param isHosted true if a node runs the machine. Its leader retries timers parked for lack of a definition */
  constructor(parts: TimerParts, isHosted: boolean) {
    this.#parts = parts;
    this.#isHosted = isHosted;
  }

  /** When the first timer is due, in ms since 1970; Infinity if none waits. */
  next(): number {
    return this.#parts.timerQueue.next();
  }

  /** The firings of the first timers that are due at a time, in order. */
  firings(time: number): readonly Firing[] {
    const { timerQueue, settings } = this.#parts;
    return timerQueue.due(time, FIRINGS_MAX).map((row) => {
      const firing = this.#firingOf(row, time);
      if (firing.error === undefined || !this.#isHosted || hasDefinitionsFor(row, settings)) return firing;
      return { ...firing, error: LEFT_PREFIX + firing.error };
    });
  }

  #firingOf(row: TimerRow, time: number): Firing {
    const { repeats } = this.#parts.settings;
    try {
      return { serial: row.serial, next: nextTimeOf(row, time, repeats), error: this.#eventError(row) };
    } catch (error) {
      return { serial: row.serial, next: undefined, error: storedMessage(error) };
    }
  }

  /** The keys of timers that were parked for lack of a definition that this release has. */
  leftKeys(): readonly string[] {
    const { leftTimers } = this.#parts;
    leftTimers.reset();
    return leftTimers.take(Infinity);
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
      const { offset } = transactions.append((tx) => parkTimer(tx, row, storedMessage(cause)), withKey, id);
      settings.onError(parkedError(row, cause));
      return offset;
    };
    return { meta: firingMeta(row), mismatch: error === undefined ? this.#eventError(row) : undefined, park };
  }

  /** Fires the timer that `find` has found. */
  fire(tx: object, { next, error }: Firing): void {
    if (error !== undefined) throw new Error(error);
    const open = PublicTransaction.openOf(tx as PublicTransaction);
    fireTimer(open, this.#first(open.at)!, next, this.#parts.settings.events);
  }

  #eventError(row: TimerRow): string | undefined {
    try {
      eventOfTimer(row, this.#parts.settings.events);
      return undefined;
    } catch (error) {
      return storedMessage(error);
    }
  }

  #first(time: number): TimerRow | undefined {
    return this.#parts.timerQueue.due(time, 1)[0];
  }
}
