import type { Log } from '../../log/log.js';
import type { Feed, Listener } from '../../log/memory/feed.js';
import { onAbort, type Abort } from '../../platform/async/abort.js';
import { MemoirError, show } from '../../platform/errors.js';
import { OffsetHeap } from '../../platform/collections/offset-heap.js';
import type { Retention, TransactionPin } from '../../engine/history/retention.js';
import type { AsyncOptions } from './async-options.js';
import type { OpenAsyncTransaction } from './open-async-transaction.js';

export interface OpenTransactionsParts {
  readonly log: Log;
  readonly feed: Feed;
  readonly retention: Retention;
}

interface Entry {
  readonly tx: OpenAsyncTransaction;
  readonly offset: number;
  readonly label: string;
  readonly pin: TransactionPin;
}

/** Keeps the history that asynchronous transactions need, and ends those that cannot go on. */
export class OpenTransactions implements Listener {
  readonly #parts: OpenTransactionsParts;
  /** The transactions, by `pinnedBytesMax`: among those with the same limit, the oldest exceeds it first. */
  readonly #byLimit = new Map<number, OffsetHeap<Entry>>();
  #stopListening: (() => void) | undefined;

  constructor(parts: OpenTransactionsParts) {
    this.#parts = parts;
  }

  /** Returns a function that removes the transaction. */
  add(tx: OpenAsyncTransaction, { label, pinnedBytesMax: limit, signal }: AsyncOptions): () => void {
    const { retention, feed, log } = this.#parts;
    const offset = Math.min(tx.offset, log.head);
    const entry = { tx, offset, label, pin: retention.pinTransaction(offset, label) };
    this.#byLimit.getOrInsertComputed(limit, () => new OffsetHeap()).add(entry);
    this.#stopListening ??= feed.add(this);
    const ignoreSignal = onAbort(signal, () => void tx.fail(abortedError(signal!)));
    return () => {
      ignoreSignal();
      this.#remove(entry, limit);
      entry.pin.release();
    };
  }

  deliver(): void {
    for (const [limit, entries] of this.#byLimit) {
      for (let entry = entries.oldest; entry !== undefined && entry.pin.bytes() > limit; entry = entries.oldest) {
        entry.tx.fail(historyFull(entry, limit));
        this.#remove(entry, limit);
      }
    }
  }

  reset(): void {
    for (const { tx } of this.#all()) tx.giveUp({ what: 'the store was restored', fields: {} });
  }

  end(): void {
    for (const { tx, label } of this.#all())
      tx.fail(new MemoirError('StoreClosed', `the store closed before ${label} was committed`));
  }

  #all(): readonly Entry[] {
    return [...this.#byLimit.values()].flatMap((entries) => [...entries]);
  }

  #remove(entry: Entry, limit: number): void {
    const entries = this.#byLimit.get(limit);
    entries?.delete(entry);
    // The last heap stays, for the next transaction.
    if (entries?.oldest === undefined && this.#byLimit.size > 1) this.#byLimit.delete(limit);
    for (const { oldest } of this.#byLimit.values()) if (oldest !== undefined) return;
    this.#stopListening?.();
    this.#stopListening = undefined;
  }
}

function historyFull({ label: holder, offset, pin }: Entry, limit: number): MemoirError {
  const actual = pin.bytes();
  return new MemoirError(
    'HistoryFull',
    `${show(holder)} keeps ${actual} bytes of history since offset ${offset}, and its pinnedBytesMax is ${limit}: ` +
      'await less in its body, or raise the limit',
    { holder, offset, limit, actual },
  );
}

export function abortedError(signal: Abort): MemoirError {
  const { reason } = signal as { readonly reason?: unknown };
  return new MemoirError('WaitAborted', 'the transaction was aborted before its commit', { cause: reason });
}
