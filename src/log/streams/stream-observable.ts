import type { Observable } from 'rxjs';

import { detached } from '../../platform/async/async-context.js';
import type { AnyBatch } from '../batch.js';
import { Cursor, type Marker, type StreamPlan, type StreamSource } from './cursor.js';
import type { Feed, Listener } from '../memory/feed.js';
import { GuardedObservable } from './guarded-observable.js';
import type { OnError } from './guarded-subscriber.js';
import type { SafeSink } from './safe-sink.js';

interface ObserverParts {
  readonly register: (cursor: Cursor) => () => void;
  readonly onError: OnError;
  readonly hasAsyncPast: boolean;
}

/**
 * A stream as an Observable: a subscriber receives the history, and then each new batch. On a store in memory, the
 * history arrives during `subscribe`. On a store that may have to read a log, it always arrives afterwards, so that a
 * program behaves the same however much of the log is in memory.
 */
export function observeStream(
  source: StreamSource,
  plan: StreamPlan,
  { register, onError, hasAsyncPast }: ObserverParts,
): Observable<AnyBatch | Marker> {
  return new GuardedObservable<AnyBatch | Marker>(onError, (sink) => {
    const { feed } = source;
    const cursor = new Cursor(source, plan);
    const listener = new ObservableListener(cursor, sink, feed.closed ? undefined : feed);
    const removes = [feed.add(listener), register(cursor), () => cursor.close()];
    cursor.onLoaded = () => listener.pump();
    // If the store has closed, the subscriber receives the history and completes.
    const start = (): void => (feed.closed ? listener.end() : listener.pump());
    if (hasAsyncPast && plan.from !== undefined) void detached(() => Promise.resolve().then(start));
    else start();
    return () => {
      for (const remove of removes) remove();
    };
  });
}

class ObservableListener implements Listener {
  readonly #cursor: Cursor;
  readonly #sink: SafeSink<AnyBatch | Marker>;
  /** Undefined if the store was already closed. The subscription then completes without error, so `retry` stops. */
  readonly #feed: Feed | undefined;
  #busy = false;
  /** True once the store has closed; the subscriber still receives the batches that remain. */
  #storeClosed = false;

  constructor(cursor: Cursor, sink: SafeSink<AnyBatch | Marker>, feed: Feed | undefined) {
    this.#feed = feed;
    this.#cursor = cursor;
    this.#sink = sink;
  }

  deliver(batch: AnyBatch): void {
    // A subscriber that joined while this batch was being delivered has already read it from the log.
    if (batch.offset >= this.#cursor.next) this.pump(batch.offset);
  }

  reset(): void {
    this.pump();
  }

  end(): void {
    this.#storeClosed = true;
    this.pump();
  }

  /** Emits items up to an offset. Does nothing when called by a subscriber: the outer call emits them. */
  pump(upTo?: number): void {
    if (this.#busy) return;
    this.#busy = true;
    try {
      while (!this.#sink.closed) {
        const item = this.#cursor.take(upTo);
        if (item === undefined) break;
        this.#sink.next(item);
      }
      if (!this.#storeClosed) return;
      if (this.#feed?.failure === undefined) this.#sink.complete();
      else this.#sink.error(this.#feed.failure);
    } catch (error) {
      this.#sink.error(error);
    } finally {
      this.#busy = false;
    }
  }
}
