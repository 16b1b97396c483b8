// Parks a delivery that crashes the process. See src/changes/effects/README.md#deliveries-that-crash-the-process.
//
// After an unclean stop, a delivery that may have been running raises a count in the log before its next attempt. The
// count is cleared when the delivery ends, a minute after it first fails, or when this process stops running the
// effect. Attempts that raise it to three begin one at a time, and a start that finds three parks the delivery.

import { crashesOf, markOf } from '../../log/system-catalog/attempts.js';
import { Cancellation, onAbort } from '../../platform/async/abort.js';
import { settlesWithin } from '../../platform/async/settles-within.js';
import { platform } from '../../platform/platform.js';
import { isDue, type DeliveryQueue, type QueuedDelivery } from './delivery-queue.js';
import type { DeliveryRecorder } from './delivery-recorder.js';
import type { EffectDefinition } from './effect.js';
import type { OutboxReader } from './outbox-reader.js';
import type { OutboxLog } from './outbox-writer.js';

/** The count that parks a delivery. The attempt that raises the count to it is the delivery's last attempt. */
export const CRASHES_MAX = 3;

/** How long a last attempt makes the next one wait, in ms. */
const LAST_ATTEMPT_MS = 5000;

/** How long a count stays after the delivery has first failed, in ms: a retry or a stray callback may still crash. */
const AFTER_FAILURE_MS = 60_000;

/** How many failed deliveries keep a count of one. In an outage all fail, and the slots of marks are never deleted. */
const FAILED_MAX = 10;

/** Aborted when the next last attempt may begin. One for all effects and stores, because a crash ends them all. */
let lastAttempt: Cancellation | undefined;

export interface CrashGuardParts {
  readonly definition: EffectDefinition;
  readonly reader: OutboxReader;
  readonly recorder: DeliveryRecorder;
  readonly writer: OutboxLog;
  /** Called when `take` may have a delivery that it has held back. */
  readonly wake: () => void;
}

/** A count that this process has raised, and has to clear. */
interface RaisedCount {
  readonly count: number;
  readonly written: Promise<boolean>;
  readonly attemptEnded: Cancellation;
  /** Cancels the timer that clears the count. Undefined until the delivery has failed. */
  expiry?: Cancellation;
}

/** Counts the crashes of one effect's deliveries. A suspect is a delivery that may have been running at a crash. */
export class CrashGuard {
  readonly #parts: CrashGuardParts;
  #isAfterCrash = false;
  /** The newest batch whose deliveries the previous process may have begun. */
  #head = 0;
  /** How many more deliveries without a count may have been running. */
  #uncounted = 0;
  /** The lanes that have had a suspect: their later deliveries cannot have been running. */
  #lanes = new WeakSet<object>();
  /** By key, the counts that earlier processes have left, and this one has not raised. Undefined until read. */
  #found: Map<string, number> | undefined;
  /** The deliveries with such a count. They are taken from the queue, and go ahead of it. */
  #ahead: QueuedDelivery[] = [];
  readonly #raised = new Map<string, RaisedCount>();

  constructor(parts: CrashGuardParts) {
    this.#parts = parts;
  }

  /** Whether a delivery waits for its last attempt. Closing the store would clear its count. */
  get isHolding(): boolean {
    return this.#ahead.length > 0;
  }

  /** Call before this process begins to run the effect. */
  takeOver(isAfterCrash: boolean): void {
    const { reader, definition } = this.#parts;
    this.#isAfterCrash = isAfterCrash;
    this.#head = reader.head;
    this.#uncounted = isAfterCrash ? definition.concurrency : 0;
    this.#lanes = new WeakSet();
    this.#found = undefined;
  }

  /** Takes the next delivery that may begin. One that waits for its last attempt blocks only its stream. */
  take(): QueuedDelivery | undefined {
    if (this.#found === undefined) this.#readCounts();
    const ready = this.#ahead.findIndex((delivery) => !this.#mustWait(delivery));
    if (ready >= 0) return this.#ahead.splice(ready, 1)[0];
    let delivery = this.#queue.take();
    for (; delivery !== undefined && this.#mustWait(delivery); delivery = this.#queue.take())
      this.#ahead.push(delivery);
    if (this.isHolding) onAbort(lastAttempt, this.#parts.wake);
    return delivery;
  }

  /** Call once for each run of a delivery. Returns its count if it is a suspect that this process has not tried. */
  examine(delivery: QueuedDelivery): number | undefined {
    const { key, offset, lane } = delivery;
    const found = this.#found?.get(key);
    const mayHaveRun = this.#uncounted > 0 && offset <= this.#head && !this.#lanes.has(lane);
    if ((found === undefined && !mayHaveRun) || !isDue(delivery)) return undefined;
    this.#lanes.add(lane);
    if (found === undefined) this.#uncounted--;
    this.#found?.delete(key);
    return found ?? 0;
  }

  /** Call in the same turn as `take`. Resolves with false if the count is not written, and the handler must not run. */
  raise(key: string, count: number): Promise<boolean> {
    const written = this.#parts.recorder.commit(() => ({ kind: 'mark', key, ...markOf(count) }));
    const attemptEnded = new Cancellation();
    this.#raised.set(key, { count, written, attemptEnded });
    if (count === CRASHES_MAX) void beginLastAttempt(written, attemptEnded);
    return written;
  }

  /** Call when any run is over, and its outcome, if any, is recorded. @param isStillDue false if it has an outcome */
  endRun(key: string, isStillDue: boolean): void {
    const raised = this.#raised.get(key);
    if (raised === undefined) return;
    raised.attemptEnded.abort();
    // The outcome has cleared the count.
    if (!isStillDue) return this.#forget(key);
    if (raised.expiry !== undefined) return;
    // The previous process, too, will have gone on to another delivery while this one waited for a retry.
    if (this.#isAfterCrash) this.#uncounted++;
    void this.#clearLater(key, (raised.expiry = new Cancellation()));
    const failed = [...this.#raised].filter(([, { count, expiry }]) => count === 1 && expiry !== undefined);
    if (failed.length > FAILED_MAX) void this.#clear(failed[0]![0]);
  }

  /** Call after the queue was rebuilt: it has the deliveries that were taken from the old one. */
  reset(): void {
    this.#ahead = [];
  }

  /** Clears all counts: a clean stop is no crash. */
  stop(): void {
    for (const delivery of this.#ahead.splice(0)) this.#queue.release(delivery);
    for (const key of [...this.#raised.keys(), ...(this.#found?.keys() ?? [])]) void this.#clear(key);
    this.#found?.clear();
  }

  get #queue(): DeliveryQueue {
    return this.#parts.reader.queueOf(this.#parts.definition.name);
  }

  #readCounts(): void {
    const { reader, definition } = this.#parts;
    this.#found = new Map();
    for (const [key, mark] of reader.marksOf(definition.name)) {
      // After a clean stop, a mark only shows that clearing it has failed. The next attempt replaces it.
      this.#found.set(key, this.#isAfterCrash ? crashesOf(mark) : 0);
      const delivery = this.#queue.takeByKey(key);
      if (delivery !== undefined) this.#ahead.push(delivery);
    }
  }

  #mustWait(delivery: QueuedDelivery): boolean {
    return lastAttempt?.aborted === false && this.#found?.get(delivery.key) === CRASHES_MAX - 1 && isDue(delivery);
  }

  async #clearLater(key: string, expiry: Cancellation): Promise<void> {
    await platform.wait(AFTER_FAILURE_MS, expiry);
    if (!expiry.aborted) await this.#clear(key);
  }

  async #clear(key: string): Promise<void> {
    const { writer, definition } = this.#parts;
    const written = this.#raised.get(key)?.written;
    this.#forget(key);
    await written;
    // One try, also if another process runs the effect by now. The log reports its own failures.
    await writer.commit(definition.name, () => ({ kind: 'mark', key, ...markOf(0) })).catch(() => undefined);
  }

  #forget(key: string): void {
    const raised = this.#raised.get(key);
    raised?.attemptEnded.abort();
    raised?.expiry?.abort();
    this.#raised.delete(key);
  }
}

/** Makes other last attempts wait until this one has ended, or its handler has run for five seconds. */
async function beginLastAttempt(written: Promise<unknown>, ended: Cancellation): Promise<void> {
  lastAttempt = ended;
  // The handler is called after the write. A log that hangs must not stall the other stores.
  await settlesWithin(LAST_ATTEMPT_MS, written);
  await platform.wait(LAST_ATTEMPT_MS, ended);
  ended.abort();
}
