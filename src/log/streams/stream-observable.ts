import type { Observable } from 'rxjs';

import type { AnyBatch } from '../batch.js';
import { Cursor, type Marker, type StreamPlan, type StreamSource } from './cursor.js';
import type { Feed, Listener } from '../memory/feed.js';
import { GuardedObservable } from './guarded-observable.js';
import type { OnError } from './guarded-subscriber.js';
import type { SafeSink } from './safe-sink.js';

/**
 * A stream as an Observable: a subscriber receives the history, and then each new batch. History that is in memory
 * arrives at once, and history from the stored log as it is read.
 */
export function observeStream(
  source: StreamSource,
  plan: StreamPlan,
  { register, onError }: { readonly register: (cursor: Cursor) => () => void; readonly onError: OnError },
): Observable<AnyBatch | Marker> {
  return new GuardedObservable<AnyBatch | Marker>(onError, (sink) => {
    const { feed } = source;
    const cursor = new Cursor(source, plan);
    const listener = new ObservableListener(cursor, sink, feed.closed ? undefined : feed);
    const removes = [feed.add(listener), register(cursor), () => cursor.close()];
    cursor.onLoaded = () => listener.pump();
    listener.pump();
    // The store closed before the subscription: the subscriber receives the history and completes.
    if (feed.closed) listener.end();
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
