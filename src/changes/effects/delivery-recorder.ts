import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { backoffMs, type Backoff } from '../../platform/scheduling/backoff.js';
import type { OutboxChange } from './outbox-change.js';
import type { OutboxLog } from './outbox-writer.js';

/** The result of a delivery that has succeeded or is to be parked. */
export interface DeliveryOutcome {
  readonly key: string;
  /** Undefined if the delivery succeeded. The error text is built when it is written, to omit erased values. */
  readonly parked: { readonly attempts: number; readonly error: () => string } | undefined;
}

export interface DeliveryRecorderParts {
  readonly effect: string;
  readonly writer: OutboxLog;
  /** False if another process runs the effect now. That process repeats deliveries with unrecorded outcomes. */
  readonly isActive: () => boolean;
  readonly onError: (error: unknown) => void;
}

/** The backoff for retrying outcomes that could not be written to the log. */
const BACKOFF: Backoff = { firstMs: 100, maxMs: 10_000 };

/** Writes the outcomes of deliveries to the outbox. Outcomes that arrive during a write share the next batch. */
export class DeliveryRecorder {
  readonly #parts: DeliveryRecorderParts;
  readonly #closing = new AbortController();
  #isStopped = false;
  readonly #waiting: { readonly outcome: DeliveryOutcome; readonly resolve: (isRecorded: boolean) => void }[] = [];
  #isWriting = false;

  constructor(parts: DeliveryRecorderParts) {
    this.#parts = parts;
  }

  /** Resolves when the outcome is in the log, or with false if it will not be written here. */
  async record(outcome: DeliveryOutcome): Promise<boolean> {
    const recorded = new Promise<boolean>((resolve) => void this.#waiting.push({ outcome, resolve }));
    if (!this.#isWriting) void this.#write();
    return recorded;
  }

  /** Stops retrying failed writes of outcomes. */
  finish(): void {
    this.#closing.abort();
  }

  /** From now on, no outcomes are written. */
  stop(): void {
    this.#isStopped = true;
    this.finish();
  }

  async #write(): Promise<void> {
    this.#isWriting = true;
    // Deliveries that end in the same turn share a batch.
    await Promise.resolve();
    while (this.#waiting.length > 0) {
      const group = this.#waiting.splice(0);
      const isRecorded = await this.commit(() => changeFor(group.map(({ outcome }) => outcome)));
      for (const { resolve } of group) resolve(isRecorded);
    }
    this.#isWriting = false;
  }

  /** Writes a change, and retries after failures. Resolves with false if it will not be written here. */
  async commit(change: () => OutboxChange): Promise<boolean> {
    const { effect, writer, isActive, onError } = this.#parts;
    let isReported = false;
    for (let failures = 0; !this.#isStopped && isActive(); failures++) {
      try {
        await writer.commit(effect, change);
        return true;
      } catch (error) {
        const isExpected = writer.isExpected?.(error) === true;
        if (this.#closing.signal.aborted) {
          // Without the outcome, the delivery is repeated when the store is open again, with the same key.
          if (!isExpected) onError(error);
          return false;
        }
        await platform.wait(backoffMs(BACKOFF, failures), this.#closing.signal);
        // Do not report `Aborted`: a restore causes it, or a log failure that the next attempt reports.
        const isHarmless = isExpected || (error instanceof MemoirError && error.code === 'Aborted');
        if (isReported || isHarmless || !isActive()) continue;
        isReported = true;
        onError(error);
      }
    }
    return false;
  }
}

function changeFor(outcomes: readonly DeliveryOutcome[]): OutboxChange {
  const withText = ({ key, parked }: DeliveryOutcome) => ({
    key,
    parked: parked === undefined ? null : { attempts: parked.attempts, error: parked.error() },
  });
  return { kind: 'outcomes', outcomes: outcomes.map(withText) };
}
