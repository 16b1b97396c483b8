import { detached } from '../../platform/async/async-context.js';
import type { MemoirError } from '../../platform/errors.js';
import type { AnyBatch } from '../batch.js';
import type { Log } from '../log.js';
import type { Subscribers } from '../streams/subscribers.js';

/**
 * Receives each batch once readers can see it. A listener that is not among the `Subscribers` may be called in the
 * writer's async context, so it must start background work with `detached`.
 */
export interface Listener {
  /** Called once per batch, in the order of the log. A listener that sets it later keeps its place among the others. */
  deliver?(batch: AnyBatch): void;
  /** Called when the store closes. */
  end?(): void;
  /** Called when the log's content has been replaced; the next batch follows its new head. */
  reset?(): void;
  /** Called when an empty log has taken another lineage. */
  adopt?(lineage: string): void;
}

/**
 * Delivers new batches to listeners in the order of the log: each batch to every listener before the next batch to any.
 * This also holds when a listener itself writes: its batch is delivered after all listeners have received the current
 * one.
 */
export class Feed {
  /** Set before `close` if the store closes because of a failure. Active change streams end with this error. */
  failure: MemoirError | undefined;
  /** Set if a failure has left the rows incomplete. Reads and new streams throw it, and live queries end with it. */
  refusal: MemoirError | undefined;
  readonly #log: Log;
  readonly #subscribers: Subscribers;
  readonly #onError: (error: unknown) => void;
  readonly #listeners = new Set<Listener>();
  /** A copy of `#listeners` to iterate over, made again after one was added or removed. */
  #iterated: readonly Listener[] | undefined;
  #delivered: number;
  #draining = false;
  #closed = false;

  constructor(log: Log, subscribers: Subscribers, onError: (error: unknown) => void) {
    this.#log = log;
    this.#subscribers = subscribers;
    this.#onError = onError;
    this.#delivered = log.head;
  }

  /** The offset of the newest batch that every listener has received. */
  get delivered(): number {
    return this.#delivered;
  }

  get draining(): boolean {
    return this.#draining;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Adds a listener, which receives the next batch delivered; returns a function that removes it. */
  add(listener: Listener): () => void {
    this.#listeners.add(listener);
    this.#iterated = undefined;
    return () => {
      this.#listeners.delete(listener);
      this.#iterated = undefined;
    };
  }

  /** Delivers every batch up to the head. Does nothing when called by a listener: the outer call delivers them. */
  drain(): void {
    if (this.#draining) return;
    // Without subscribers, skip the cost of `detached`, which leaves the writer's async context.
    if (this.#subscribers.size === 0) this.#drain();
    else detached(() => this.#drain());
  }

  #drain(): void {
    this.#draining = true;
    try {
      while (this.#delivered < this.#log.head) {
        const batch = this.#log.at(this.#delivered + 1);
        this.#iterated ??= [...this.#listeners];
        for (const listener of this.#iterated) if (this.#listeners.has(listener)) this.#deliver(listener, batch);
        this.#delivered = batch.offset;
      }
    } finally {
      this.#draining = false;
    }
    if (this.#closed) this.#end();
  }

  /** Runs `work`, and delivers its batches when it has ended. */
  after<A>(work: () => A): A {
    if (this.#draining) return work();
    this.#draining = true;
    try {
      return work();
    } finally {
      this.#draining = false;
      this.drain();
    }
  }

  /**
   * Tells every listener that the log's content has been replaced, then delivers the batches that they wrote in
   * response. Must not be called by a listener.
   */
  reset(): void {
    this.#delivered = this.#log.head;
    this.#draining = true;
    for (const listener of Array.from(this.#listeners))
      if (this.#listeners.has(listener)) this.#call(() => listener.reset?.());
    this.#draining = false;
    this.drain();
  }

  /** Tells every listener that the empty log has taken another lineage. None has seen a batch, so all continue. */
  adopt(lineage: string): void {
    for (const listener of this.#listeners) listener.adopt?.(lineage);
  }

  /** Ends all listeners. If a listener calls it, the others receive the batches that remain first. */
  close(): void {
    this.#closed = true;
    if (!this.#draining) this.#end();
  }

  #end(): void {
    this.#iterated = undefined;
    for (const listener of Array.from(this.#listeners)) {
      // A listener can close the store again, or remove others.
      if (this.#listeners.delete(listener)) this.#call(() => listener.end?.());
    }
  }

  /** As `#call`, without a closure for each batch. */
  #deliver(listener: Listener, batch: AnyBatch): void {
    try {
      listener.deliver?.(batch);
    } catch (error) {
      this.#onError(error);
    }
  }

  /** An error of a listener must reach neither the writer, whose batch is committed, nor the other listeners. */
  #call(act: () => void): void {
    try {
      detached(act);
    } catch (error) {
      this.#onError(error);
    }
  }
}
