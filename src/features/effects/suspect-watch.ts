import type { AttemptMark, Overlap } from '../../log/system-catalog/attempts.js';
import { Cancellation } from '../../platform/async/abort.js';
import { platform } from '../../platform/platform.js';
import type { DeliveryRecorder } from './delivery-recorder.js';
import type { OutboxLog } from './outbox-writer.js';

/** How long after its first attempt the mark of a suspect covers its retries, in ms. */
const RETRIES_MS = 60_000;

/** How long after a failed attempt a crash may still be caused by it, in ms. */
const AFTERMATH_MS = 5000;

export const UNMARKED: AttemptMark = { count: 0, overlap: 'none' };

export interface MarkWriters {
  readonly effect: string;
  readonly recorder: DeliveryRecorder;
  readonly writer: OutboxLog;
}

/** The mark of one suspect in this process. It covers the first attempt, the early retries, and the waits between. */
export class SuspectWatch {
  /** Until when a retry that begins is covered, by the monotonic clock. */
  readonly retriesUntil = platform.elapsed() + RETRIES_MS;
  /** When the turn ends in which a crash parks the delivery. Undefined if it has no such turn. */
  aloneUntil: number | undefined;
  readonly #writers: MarkWriters;
  readonly #key: string;
  readonly #ended = new Cancellation();
  #expiry: Cancellation | undefined;
  #overlap: Overlap | undefined;
  #written: Promise<boolean> | undefined;

  /** @param crashes how many have been counted against the delivery so far */
  constructor(
    writers: MarkWriters,
    key: string,
    readonly crashes: number,
  ) {
    this.#writers = writers;
    this.#key = key;
  }

  /** True if no covered attempt is running. */
  get isWaiting(): boolean {
    return this.#expiry !== undefined;
  }

  /** How long the mark stays if an attempt fails at this moment, in ms. */
  get remainingMs(): number {
    return Math.max(AFTERMATH_MS, this.retriesUntil - platform.elapsed());
  }

  /** Resolves with false if the mark will not be written here. */
  mark(overlap: Overlap): Promise<boolean> {
    if (overlap === this.#overlap || this.#ended.aborted) return this.#written!;
    this.#overlap = overlap;
    const change = { kind: 'mark', key: this.#key, count: this.crashes + 1, overlap } as const;
    const write = () => this.#writers.recorder.commit(() => change);
    return (this.#written = this.#written?.then(write) ?? write());
  }

  /** Records that the process has survived for some time, if it does. */
  async markSurvival(ms: number): Promise<void> {
    await platform.wait(ms, this.#ended);
    await this.mark('overtaken');
  }

  /** Call when an attempt has failed. Calls `onExpired` unless a retry is covered. */
  async expire(onExpired: () => void): Promise<void> {
    if (this.isWaiting) return;
    const expiry = (this.#expiry = new Cancellation());
    await platform.wait(this.remainingMs, expiry);
    if (!expiry.aborted) onExpired();
  }

  /** Call when a retry begins. */
  noteRetry(): void {
    if (platform.elapsed() >= this.retriesUntil) return;
    this.#expiry?.abort();
    this.#expiry = undefined;
  }

  /** @param isDue false if recording an outcome has removed the mark */
  async end(isDue: boolean): Promise<void> {
    this.#ended.abort();
    this.#expiry?.abort();
    if (!isDue) return;
    await this.#written;
    const { writer, effect } = this.#writers;
    // One try, also if another process runs the effect by now. The log reports its own failures.
    await writer.commit(effect, () => ({ kind: 'mark', key: this.#key, ...UNMARKED })).catch(() => undefined);
  }
}
