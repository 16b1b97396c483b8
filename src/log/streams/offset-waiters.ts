import { onAbort, type Abort } from '../../platform/async/abort.js';
import { MemoirError } from '../../platform/errors.js';
import type { AnyBatch } from '../batch.js';
import type { Log } from '../log.js';
import type { Feed, Listener } from '../memory/feed.js';
import { lineageChangedError } from '../position.js';

interface Waiter {
  readonly offset: number;
  readonly lineage: string;
  /** Ends the wait: with an error it rejects. */
  readonly settle: (error?: MemoirError) => void;
}

/** The callers that wait for an offset. They are keyed by offset, so each batch visits only its own waiters. */
export class OffsetWaiters implements Listener {
  readonly #log: Log;
  readonly #feed: Feed;
  readonly #byOffset = new Map<number, Set<Waiter>>();
  #stopListening: (() => void) | undefined;

  constructor(log: Log, feed: Feed) {
    this.#log = log;
    this.#feed = feed;
  }

  /** Waits for a batch after the head. @throws (rejects) `WaitAborted`, `LineageChanged`, `StoreClosed` */
  async wait(offset: number, signal: Abort | undefined): Promise<void> {
    if (signal?.aborted === true) throw abortedError(offset);
    await new Promise<void>((resolve, reject) => {
      const settle = (error?: MemoirError): void => {
        this.#remove(waiter);
        ignoreSignal();
        if (error === undefined) resolve();
        else reject(error);
      };
      const waiter = { offset, lineage: this.#log.lineage, settle };
      const ignoreSignal = onAbort(signal, () => settle(abortedError(offset)));
      this.#byOffset.set(offset, (this.#byOffset.get(offset) ?? new Set<Waiter>()).add(waiter));
      this.#stopListening ??= this.#feed.add(this);
    });
  }

  deliver({ offset }: AnyBatch): void {
    for (const { settle } of this.#byOffset.get(offset) ?? []) settle();
  }

  reset(): void {
    for (const { offset, lineage, settle } of this.#all()) {
      // The offset belongs to the old log, and may never be reached or mean another batch in the new one.
      if (this.#log.lineage !== lineage) settle(lineageChangedError(this.#log, lineage));
      else if (this.#log.head >= offset) settle();
    }
  }

  end(): void {
    for (const { offset, settle } of this.#all())
      settle(new MemoirError('StoreClosed', `the store closed before offset ${offset}`, { offset }));
  }

  #all(): readonly Waiter[] {
    return [...this.#byOffset.values()].flatMap((waiters) => [...waiters]);
  }

  #remove(waiter: Waiter): void {
    const waiters = this.#byOffset.get(waiter.offset);
    waiters?.delete(waiter);
    if (waiters?.size === 0) this.#byOffset.delete(waiter.offset);
    if (this.#byOffset.size > 0) return;
    this.#stopListening?.();
    this.#stopListening = undefined;
  }
}

export function abortedError(offset: number): MemoirError {
  return new MemoirError('WaitAborted', `the wait for offset ${offset} was aborted`, { offset });
}
