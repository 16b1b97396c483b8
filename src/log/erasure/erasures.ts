import { detached } from '../../platform/async/async-context.js';
import type { AnyBatch, Meta } from '../batch.js';
import type { HistoryChanges } from '../history/history-stamp.js';

/** Removes the values that an erasure has erased from data that were read before it. */
export interface Erasure {
  batch(batch: AnyBatch): AnyBatch;
  meta(meta: Meta): Meta;
  text(text: string): string;
}

/** Lists the erasures since a moment, oldest first, including one that is running. */
export type ErasuresSince<E extends Erasure = Erasure> = () => readonly E[];

/**
 * A linked list of erasures. The store holds only the empty tail, so an erasure and its old values can be
 * garbage-collected once all operations that started before it have ended.
 */
interface Link<E> {
  next?: { readonly erasure: E; readonly link: Link<E> };
}

/**
 * Tells work that is under way about erasures. An erasure is running from the moment its batch is appended until the
 * batches in memory no longer have the old values.
 */
export class Erasures<E extends Erasure = Erasure> {
  readonly #changes: HistoryChanges;
  #last: Link<E> = {};
  #running: E | undefined;
  #ended: Promise<void> = detached(() => Promise.resolve());

  constructor(changes: HistoryChanges) {
    this.#changes = changes;
  }

  get isRunning(): boolean {
    return this.#running !== undefined;
  }

  /** Returns the function that ends the erasure. Its argument is false if the batch was not committed. */
  begin(erasure: E): (isCommitted: boolean) => void {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#ended = promise;
    this.#running = erasure;
    this.#changes.erasures++;
    return (isCommitted) => {
      if (isCommitted) {
        const link = {};
        this.#last.next = { erasure, link };
        this.#last = link;
      }
      this.#running = undefined;
      this.#changes.erasures++;
      resolve();
    };
  }

  /** Resolves when no erasure is running. */
  async whenIdle(): Promise<void> {
    while (this.isRunning) await this.#ended;
  }

  /** Applies the running erasure, if any, to a batch, because transactions already see the erased state. */
  readonly redacted = (batch: AnyBatch): AnyBatch => this.#running?.batch(batch) ?? batch;

  fromNow(): ErasuresSince<E> {
    const first = this.#last;
    return () => {
      const since: E[] = [];
      for (let { next } = first; next !== undefined; { next } = next.link) since.push(next.erasure);
      return this.#running === undefined ? since : [...since, this.#running];
    };
  }
}
