import type { AnyBatch } from '../batch.js';
import { InteropIterator } from './interop-iterator.js';
import type { Cursor, Marker } from './cursor.js';
import type { Feed } from '../memory/feed.js';
import type { Warn } from '../../platform/warnings.js';

type Step = IteratorResult<AnyBatch | Marker, undefined>;

const ANSWERED = Promise.resolve();

/**
 * A stream as an async iterator. It reads only on demand, and listens to the log only while a caller waits. After the
 * store has closed, it returns the remaining items and ends; if the store has failed, it throws once.
 */
export class StreamIterator extends InteropIterator<AnyBatch | Marker> {
  readonly #cursor: Cursor;
  readonly #feed: Feed;
  readonly #onEnd: () => void;
  /** Continues the call of `next` that waits. */
  #wake: (() => void) | undefined;
  /** The newest call of `next`, and the number of calls that have no answer yet. */
  #last: Promise<unknown> = ANSWERED;
  #unanswered = 0;
  #ended = false;

  /** @param onEnd called when the iteration ends */
  constructor(cursor: Cursor, { feed, warn }: { readonly feed: Feed; readonly warn: Warn }, onEnd: () => void) {
    super(warn);
    this.#cursor = cursor;
    this.#feed = feed;
    this.#onEnd = onEnd;
  }

  /** Calls are answered in order, like those of an async generator. */
  next(): Promise<Step> {
    this.#unanswered++;
    const turn = this.#last.then(this.#pull, this.#pull);
    this.#last = turn;
    return turn;
  }

  /** Not an async function: each further promise takes as long as decoding a row. */
  readonly #pull = (): Step | Promise<Step> => this.#answer() ?? this.#waitForAnswer();

  async #waitForAnswer(): Promise<Step> {
    for (;;) {
      await this.#nextChange();
      const step = this.#answer();
      if (step !== undefined) return step;
    }
  }

  /** Undefined if the caller has to wait. */
  #answer(): Step | undefined {
    const isOver = this.#ended;
    const item = isOver ? undefined : this.#take();
    if (item === undefined && !isOver && !this.#feed.closed) return undefined;
    // Drop the reference to the last promise, which would keep its batch in memory.
    if (--this.#unanswered === 0) this.#last = ANSWERED;
    if (item !== undefined) return { done: false, value: item };
    const failure = this.#ended ? undefined : this.#feed.failure;
    this.#end();
    if (failure !== undefined) throw failure;
    return { done: true, value: undefined };
  }

  // oxlint-disable-next-line typescript/require-await -- the protocol of async iterators
  async return(): Promise<Step> {
    this.#end();
    return { done: true, value: undefined };
  }

  #take(): AnyBatch | Marker | undefined {
    try {
      return this.#cursor.take();
    } catch (error) {
      this.#end();
      throw error;
    }
  }

  #end(): void {
    if (!this.#ended) this.#onEnd();
    this.#ended = true;
    this.#wake?.();
  }

  /** Resolves when there may be a new item, or the store has closed. */
  async #nextChange(): Promise<void> {
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        // Clear the callback, or the cursor would keep an abandoned iterator from being garbage-collected.
        this.#wake = this.#cursor.onLoaded = undefined;
        remove();
        resolve();
      };
      const remove = this.#feed.add({ deliver: wake, end: wake, reset: wake });
      this.#wake = this.#cursor.onLoaded = wake;
    });
  }
}
