// Fires the timers of a store.
//
// 1. One batch both removes a timer and has its event or the writes of its command, so the log has both or neither.
// 2. The timer is chosen within `commit`, from the state that the batch follows. If another process appends first, it
//    is chosen again. So processes need no lease, and timers fire in the order of their due times.
// 3. A failure of the store or of its log parks nothing, nor does a projection that is being rebuilt: the timer stays
//    first, and is tried again.
// 4. No timer fires before the clock has reached its time, even if the log, and so `tx.at`, is dated ahead.
// 5. If a command is rejected, a second transaction fires the timer without it, and has the code in its `meta`.
// 6. Transactions do not wait for due timers, so a transaction can see and cancel an overdue timer.

import type { StoreWriter } from '../../core/store-writer.js';
import type { Meta } from '../../log/batch.js';
import { isThenable } from '../../platform/async/promises.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { NO_OPTIONS } from '../../txn/transaction-runner.js';
import { PublicTransaction } from '../../txn/transaction.js';
import { Rejection, rejectionReason } from '../rejection.js';
import type { EventParts } from '../events/events-feature.js';
import { Alarm, type DueWork } from '../../constraints/expiry/alarm.js';
import { ExpiryClock } from '../../constraints/expiry/expiry-clock.js';
import { oldDataOf, type OldData } from '../../history/old-data.js';
import { fireTimer, firingMeta, parkedError, parkTimer } from './fire-timer.js';
import { parkingError } from './left-timers.js';
import { nextTimeOf } from './next-time.js';
import { runCommandOf } from './run-command.js';
import { commandOfTimer, type TimerRow } from './timer-row.js';
import { TIMER_STATEMENTS } from './timer-statements.js';
import type { FiredTimers } from './timer-types.js';
import type { SchedulingTransaction } from './timer-writer.js';
import type { TimerParts } from './timers-feature.js';

/** The most timers that fire in one turn of the event loop. A durable log appends their batches as a group. */
const GROUP_MAX = 128;

/** Error codes that indicate a failure of the store, not of the timer, and so do not park it. */
const STORE_FAILURES: ReadonlySet<string> = new Set([
  'HistoryFull',
  'LogRefused',
  'OutcomeUnknown',
  'Defect',
  'ProjectionStale',
]);

type Outcome = { readonly kind: 'fired' | 'none' } | { readonly kind: 'parked'; readonly error: MemoirError };

export class TimerRunner implements DueWork {
  readonly retryMs = 1000;
  readonly #parts: TimerParts;
  readonly #writer: StoreWriter;
  /** Undefined if timers fire only in `fireAll`. */
  readonly #alarm: Alarm | undefined;
  /** Undefined until a timer waits. */
  #clock: ExpiryClock | undefined;
  #isIdle = true;

  constructor(parts: TimerParts, writer: StoreWriter) {
    this.#parts = parts;
    this.#writer = writer;
    const { timers, events, commands } = parts.settings;
    this.#alarm =
      timers === 'automatic' && events.size + commands.size > 0 ? new Alarm(parts, writer, this) : undefined;
  }

  next(): number {
    const { timerQueue, leftTimers, settings } = this.#parts;
    const next = leftTimers.canRetry ? 0 : timerQueue.next();
    if (this.#isIdle && next < Infinity) {
      this.#clock ??= new ExpiryClock({ ...settings, steadyClock: platform.steadyClock }, 'No timers fire');
      this.#clock.follow();
    }
    this.#isIdle = next === Infinity;
    return next;
  }

  timeFor(at: number): number {
    return this.#notAfterClock(this.#clock?.timeFor(at) ?? at);
  }

  runDue(time: number): unknown {
    try {
      // Fire the retried timers immediately, or a process of the other release would park them again.
      const fired = this.#parts.leftTimers.canRetry
        ? this.#retryLeft().then(() => this.#fireGroup(time))
        : this.#fireGroup(time);
      return fired instanceof Promise ? fired.catch(ignoreRebuild) : fired;
    } catch (error) {
      return ignoreRebuild(error);
    }
  }

  /** Accepts a clock jump, so that timers fire according to the new time. */
  confirmClock(): void {
    this.#clock?.confirm(this.#parts.transactions.now());
    this.#alarm?.resume();
  }

  /** Implements `fireTimers`. */
  async fireAll(): Promise<FiredTimers> {
    const { transactions, timerQueue, leftTimers, committer } = this.#parts;
    transactions.checkNotNested();
    this.#writer.checkWritable();
    this.confirmClock();
    const time = this.#notAfterClock(transactions.now());
    const counts = { fired: 0, parked: 0, none: 0 };
    // The alarm may have fired timers whose batches are not in the log yet.
    if (committer.pending.length > 0) await this.#writer.commit(() => undefined);
    while (leftTimers.canRetry) await this.#retryLeft();
    while (timerQueue.next() <= time) {
      this.#writer.checkWritable();
      for (const { kind } of await this.#fireGroup(time)) counts[kind]++;
      if (timerQueue.next() <= time) await platform.pause();
    }
    return { fired: counts.fired, parked: counts.parked };
  }

  async #retryLeft(): Promise<void> {
    const { leftTimers, transactions } = this.#parts;
    const keys = leftTimers.take(GROUP_MAX);
    const retry = (tx: PublicTransaction): void => {
      for (const key of keys) (tx as SchedulingTransaction)[TIMER_STATEMENTS].retry(key);
    };
    try {
      await this.#writer.commit(() => transactions.run(retry, NO_OPTIONS));
    } catch (error) {
      leftTimers.reset();
      throw error;
    }
  }

  #notAfterClock(time: number): number {
    return Math.min(time, Math.trunc(this.#parts.settings.clock()));
  }

  /** Fires up to `GROUP_MAX` due timers. Returns a promise if the log is outside the process. */
  #fireGroup(time: number): Outcome[] | Promise<Outcome[]> {
    const missed = new MissedEvents(this.#parts);
    return missed.untilLoaded(() => this.#commitGroup(time, missed));
  }

  #commitGroup(time: number, missed: MissedEvents): Outcome[] | Promise<Outcome[]> {
    const report = (outcome: Outcome): Outcome => {
      if (outcome.kind === 'parked') this.#parts.settings.onError(outcome.error);
      return outcome;
    };
    const outcomes = this.#parts.timerQueue.due(time, GROUP_MAX).map(() => {
      // Date the batch without any clock jump: timestamps never decrease, so a wrong one would outlast a correction.
      const outcome = this.#writer.commit(() =>
        this.#parts.transactions.clock.datedBy(this, () => this.#fireFirst(time, missed)),
      );
      return outcome instanceof Promise ? outcome.then(report) : report(outcome);
    });
    return outcomes.some(isThenable) ? Promise.all(outcomes as Promise<Outcome>[]) : (outcomes as Outcome[]);
  }

  #fireFirst(time: number, missed: MissedEvents): Outcome {
    const { timerQueue, transactions, streams, settings } = this.#parts;
    // A subscriber of the batch before may have closed the store.
    if (!streams.isOpen || missed.exist()) return { kind: 'none' };
    const [row] = timerQueue.due(time, 1);
    if (row === undefined) return { kind: 'none' };
    try {
      return this.#fireOrReject(row, time, missed);
    } catch (cause) {
      if (missed.exist()) return { kind: 'none' };
      if (cause instanceof MemoirError && STORE_FAILURES.has(cause.code)) throw cause;
      const error = parkingError(row, cause, settings);
      transactions.append((tx) => parkTimer(tx, row, error), { parkedTimer: row.timerKey });
      return { kind: 'parked', error: parkedError(row, cause) };
    }
  }

  #fireOrReject(row: TimerRow, time: number, missed: MissedEvents): Outcome {
    const meta = firingMeta(row);
    if (commandOfTimer(row) === undefined) return this.#fire(row, time, meta);
    const { projectionGuard, settings, log, logKind, committer } = this.#parts;
    const run = (tx: PublicTransaction): void => {
      missed.provide(tx);
      const position = logKind.node?.entryAt(committer.head + 1);
      projectionGuard.withoutStaleReads(() => runCommandOf(tx, row, settings, log.lineage, position));
    };
    try {
      return this.#fire(row, time, meta, run);
    } catch (error) {
      if (!(error instanceof Rejection)) throw error;
      return this.#fire(row, time, { ...meta, code: rejectionReason(error).code, outcome: 'rejected' });
    }
  }

  #fire(row: TimerRow, time: number, meta: Meta, runCommand?: (tx: PublicTransaction) => void): Outcome {
    const { timerQueue, transactions, settings } = this.#parts;
    const body = (tx: PublicTransaction): Outcome => {
      // Batches that delete expired rows can come before the body, and their subscribers can change timers.
      if (timerQueue.due(time, 1)[0] !== row) return { kind: 'none' };
      fireTimer(PublicTransaction.openOf(tx, 'indirect'), row, nextTimeOf(row, time, settings.repeats), settings);
      runCommand?.(tx);
      return { kind: 'fired' };
    };
    return (transactions.run(body, { meta }) as { readonly result: Outcome }).result;
  }
}

/** A rebuild reports its own failure. Until it ends, the alarm tries again after each `retryMs`. */
function ignoreRebuild(error: unknown): void {
  if (!(error instanceof MemoirError && error.code === 'ProjectionStale')) throw error;
}

/** Loads the events that the commands of timers need, but only a shared log has, and has the timers fire again. */
class MissedEvents {
  readonly #events: OldData | undefined;
  readonly #streams = new Set<string>();

  constructor(parts: EventParts) {
    this.#events = oldDataOf(parts);
  }

  /** True if a command has missed events, so that no timer can fire before they are loaded. */
  exist(): boolean {
    return this.#streams.size > 0;
  }

  /** Gives `tx` the loaded events. If it misses others, it fails with `Aborted`. */
  provide(tx: object): void {
    this.#events?.provide(tx, this.#streams);
  }

  /** Repeats `fire` until no command misses events, and returns all outcomes. */
  untilLoaded<A>(fire: () => A[] | Promise<A[]>): A[] | Promise<A[]> {
    const events = this.#events;
    return events === undefined ? fire() : this.#repeat(events, fire).finally(() => events.release());
  }

  async #repeat<A>(events: OldData, fire: () => A[] | Promise<A[]>): Promise<A[]> {
    const outcomes = await fire();
    while (this.exist()) {
      for (const stream of this.#streams) await events.load(stream, undefined);
      this.#streams.clear();
      outcomes.push(...(await fire()));
    }
    return outcomes;
  }
}
