import { cloneData } from '../../codecs/values/plain-data.js';
import { detached } from '../../platform/async/async-context.js';
import { messageOf } from '../../platform/error-message.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { refusePromise } from '../../platform/async/promises.js';
import { backoffMs } from '../../platform/scheduling/backoff.js';
import type { AnyEvent } from '../../log/batch.js';
import type { EffectDefinition } from './effect.js';
import { storedEvent } from '../../commands/events/stored-event.js';
import type { Erasures, ErasuresSince } from '../../log/erasure/erasures.js';
import { CRASHES_MAX, type CrashGuard } from './crash-guard.js';
import { isDue, type DeliveryQueue, type QueuedDelivery } from './delivery-queue.js';
import type { DeliveryRecorder } from './delivery-recorder.js';
import type { EffectHealth } from './effect-health.js';
import { runHandler } from './handler-transactions.js';
import type { OutboxReader } from './outbox-reader.js';
import type { DeliveryRow } from './outbox-tables.js';
import type { Outbox } from './outbox.js';
import { RetrySchedule } from './waiting-deliveries.js';
import { eventWithKeys } from '../../log/batches/defensive-copies.js';
import { CURRENT_RULES } from '../../core/outcome-rules.js';

export interface EffectRunnerParts {
  readonly definition: EffectDefinition;
  readonly reader: OutboxReader;
  readonly recorder: DeliveryRecorder;
  readonly health: EffectHealth;
  readonly guard: CrashGuard;
  readonly erasures: Erasures;
  /** The name, in messages, of the object that has the property `effects`. */
  readonly owner: string;
  /** Whether this process may begin deliveries. */
  readonly mayRun: () => boolean;
  /** The first batch whose deliveries an older release has not stored; Infinity if there is none. */
  readonly missedFrom: () => number;
  readonly onError: (error: unknown) => void;
  /** Called when a delivery has ended. */
  readonly onEnd: () => void;
}

/** An attempt that is running. */
interface Run {
  readonly key: string;
  /** Undefined if the store was restored to a state that lacks the delivery. */
  delivery: QueuedDelivery | undefined;
  readonly stopping: AbortController;
  ended: Promise<void>;
}

/** Why an attempt failed. */
interface Failure {
  readonly error: unknown;
  /** True if a retry would fail too, because the release lacks the event's definition or its handler. */
  readonly isFinal: boolean;
}

/** The longest error message that is stored. */
const ERROR_LENGTH_MAX = 1000;

/** Calls the handlers of one effect. */
export class EffectRunner {
  readonly #parts: EffectRunnerParts;
  readonly #runs = new Set<Run>();
  readonly #retries = new RetrySchedule((delivery) => this.#release(delivery));
  /** Deliveries deferred until catch-up passes the offset `#deferredFor`: it may add earlier ones to their stream. */
  readonly #deferred: QueuedDelivery[] = [];
  #deferredFor = Infinity;
  #isScheduled = false;

  constructor(parts: EffectRunnerParts) {
    this.#parts = parts;
  }

  /** Whether a handler is running, or about to. */
  get isDelivering(): boolean {
    const { guard, mayRun } = this.#parts;
    return this.#runs.size > 0 || (guard.isHolding && mayRun()) || (this.#isScheduled && !this.#queue.isIdle);
  }

  /**
   * Starts the due deliveries in another turn of the event loop: not inside the transaction that made them due, and not
   * before the program has the store that it opens, which its handlers may use. Other work gets turns in between.
   */
  wake(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    void this.#beginLater();
  }

  /** Must be called after the state of the store was replaced. */
  reset(): void {
    const { reader, definition, guard } = this.#parts;
    this.#deferred.length = 0;
    guard.reset();
    for (const run of this.#runs) run.delivery = run.delivery && this.#queue.retake(run.delivery);
    this.#retries.replace((delivery) => this.#queue.retake(delivery));
    if (reader.formerLog(definition.name) !== undefined) this.stop();
    this.wake();
  }

  /** Cancels the retry delays. Resolves when no handler is running. */
  async finish(): Promise<void> {
    this.#endWaits();
    await Promise.all(Array.from(this.#runs, ({ ended }) => ended));
  }

  /** Aborts the signals of all running handlers, and cancels the retry delays. */
  stop(): void {
    this.#parts.health.endFailures();
    this.#endWaits();
    for (const { stopping } of this.#runs) detached(() => stopping.abort());
  }

  /** Aborts the handlers of deliveries from which values were erased. They are called again without the values. */
  stopErased(keys: ReadonlySet<unknown>): void {
    for (const { key, stopping } of this.#runs) if (keys.has(key)) detached(() => stopping.abort());
  }

  get #queue(): DeliveryQueue {
    return this.#parts.reader.queueOf(this.#parts.definition.name);
  }

  #endWaits(): void {
    this.#retries.end();
    this.#parts.guard.stop();
  }

  async #beginLater(): Promise<void> {
    await platform.pause();
    this.#isScheduled = false;
    this.#begin();
  }

  #begin(): void {
    const { definition, guard, mayRun, onEnd } = this.#parts;
    const missedFrom = this.#parts.missedFrom();
    if (missedFrom !== this.#deferredFor && this.#deferred.length > 0) {
      for (const delivery of this.#deferred.splice(0)) this.#queue.release(delivery);
      onEnd();
    }
    this.#deferredFor = missedFrom;
    while (this.#runs.size < definition.concurrency && mayRun()) {
      const delivery = guard.take();
      if (delivery === undefined) return;
      if (delivery.offset >= missedFrom && delivery.lane.stream !== undefined) {
        this.#deferred.push(delivery);
        continue;
      }
      const { key } = delivery;
      const run: Run = { key, delivery, stopping: new AbortController(), ended: Promise.resolve() };
      this.#runs.add(run);
      run.ended = detached(() => this.#run(run));
    }
  }

  async #run(run: Run): Promise<void> {
    const { guard } = this.#parts;
    const crashes = guard.examine(run.delivery!);
    const waitMs = await (crashes === undefined ? this.#deliver(run) : this.#deliverSuspect(run, crashes));
    this.#runs.delete(run);
    guard.endRun(run.key, isDue(run.delivery));
    const { delivery } = run;
    if (delivery === undefined || waitMs === undefined) return this.#release(delivery);
    this.#retries.add(delivery, waitMs);
    this.wake();
  }

  /** Runs or parks a delivery that may have crashed the process. Returns as `#deliver`. */
  async #deliverSuspect(run: Run, crashes: number): Promise<number | undefined> {
    const { guard, health, erasures, mayRun } = this.#parts;
    if (crashes >= CRASHES_MAX) {
      const error = new Error(
        `the process has crashed ${crashes} times in a row during or just after an attempt. The crashes may have ` +
          'another cause: if so, retry the delivery',
      );
      health.noteError(error.message);
      await this.#park(run.key, { error, isFinal: false }, crashes, erasures.fromNow());
      return undefined;
    }
    const isRaised = await guard.raise(run.key, crashes + 1);
    const mayBegin = isRaised && run.delivery !== undefined && !run.stopping.signal.aborted && mayRun();
    return mayBegin ? this.#deliver(run) : undefined;
  }

  /** Makes one attempt, and records its outcome. Returns the wait before the next attempt, in ms, if there is one. */
  async #deliver(run: Run): Promise<number | undefined> {
    const { recorder, health, mayRun } = this.#parts;
    const attempt = run.delivery!.attempts + 1;
    const erased = this.#parts.erasures.fromNow();
    const failure = await this.#attempt(run, attempt);
    if (failure === undefined) {
      health.endFailures();
      await recorder.record({ key: run.key, parked: undefined });
    } else if (!run.stopping.signal.aborted) {
      if (run.delivery !== undefined) run.delivery.attempts = attempt;
      health.noteError(storedMessage(failure.error, erased));
      if (this.#canRetry(failure, attempt)) {
        if (run.delivery !== undefined) health.noteRetry(run.delivery, erased().length > 0 ? undefined : failure.error);
        // Back off only if this process may retry, so that closing the store is not delayed.
        if (mayRun()) return this.#waitAfter(attempt);
      } else await this.#park(run.key, failure, attempt, erased);
    }
    return undefined;
  }

  /** Lets the next delivery of the stream run, or this one again. */
  #release(delivery: QueuedDelivery | undefined): void {
    if (delivery !== undefined) this.#queue.release(delivery);
    this.wake();
    this.#parts.onEnd();
  }

  /** Calls the handler once. */
  async #attempt({ key, stopping: { signal } }: Run, attempt: number): Promise<Failure | undefined> {
    const { definition, reader, health } = this.#parts;
    const row = reader.delivery(key);
    // The delivery was skipped.
    if (row === undefined) return undefined;
    let event: AnyEvent;
    try {
      event = eventToDeliver(definition, reader.outbox, row);
    } catch (error) {
      return { error, isFinal: true };
    }
    health.handlers.begin(key);
    try {
      const { at, meta } = row;
      const { store } = reader.outbox;
      const context = { key, signal, attempt, at, meta: cloneData(meta), ...(store !== undefined && { store }) };
      await runHandler(() => definition.handlers.get(event.type)!(event, context));
      return undefined;
    } catch (error) {
      return { error, isFinal: false };
    } finally {
      health.handlers.end(key);
    }
  }

  #canRetry({ error, isFinal }: Failure, attempt: number): boolean {
    const { definition, onError } = this.#parts;
    const { times, when } = definition.retry;
    if (isFinal || attempt > times) return false;
    try {
      const answer: unknown = when(error);
      refusePromise('retry.when', answer);
      return answer !== false;
    } catch (thrown) {
      onError(thrown);
      return true;
    }
  }

  /** The wait before the next attempt, in ms. */
  #waitAfter(attempt: number): number {
    // Equal jitter waits at least half of the backoff, which spares a receiver that is down.
    return backoffMs({ ...this.#parts.definition.retry, jitter: 'equal' }, attempt - 1);
  }

  async #park(key: string, { error }: Failure, attempts: number, erased: ErasuresSince): Promise<void> {
    const { definition, recorder, owner, onError } = this.#parts;
    const { name } = definition;
    const text = (): string => storedMessage(error, erased);
    // If parking is not recorded, the delivery is due again when the store is next opened.
    if (!(await recorder.record({ key, parked: { attempts, error: text } }))) return;
    const times = attempts === 1 ? 'its only attempt' : `${attempts} attempts`;
    const what = `the effect ${name} has parked a delivery after ${times}: ${text()}`;
    const fields = { reason: 'EffectFailed', id: key, cause: error } as const;
    const advice = `Call ${owner}.effects.retry or skip with its key, ${key}`;
    onError(new MemoirError('EffectFailed', `${what}. ${advice}`, fields));
  }
}

/** @throws if the release cannot read the event of a delivery, or if the effect has no handler for it */
export function eventToDeliver({ name, handlers }: EffectDefinition, { events }: Outbox, row: DeliveryRow): AnyEvent {
  const event = storedEvent(events, row);
  if (handlers.has(event.type)) return eventWithKeys(event, { events, rules: CURRENT_RULES });
  throw new MemoirError('EventUnknown', `the effect ${name} no longer handles ${event.type}`);
}

/** The message of an error, without the values that were erased since its attempt began. */
function storedMessage(error: unknown, erased: ErasuresSince): string {
  return erased()
    .reduce((left, one) => one.text(left), messageOf(error))
    .slice(0, ERROR_LENGTH_MAX)
    .toWellFormed();
}
