import { CANCEL, checkHandled } from '../../platform/async/callback-results.js';
import { isThenable } from '../../platform/async/promises.js';
import type { HangWatch } from '../../platform/scheduling/hang-watch.js';
import type { AnyBatch } from '../../log/batch.js';
import { erasesOf } from '../../log/erasure/erasure-batch.js';
import type { Cursor, Marker } from '../../log/streams/cursor.js';
import type { Listener } from '../../log/memory/feed.js';
import type { AnyCoalesced, Gap, PendingItem, PendingBatches } from './backpressure.js';

/** Any item that a consumer's handler receives. */
export type AnyConsumed = AnyBatch | AnyCoalesced | Gap | Marker;

/** Handles one item at a time; may return a promise. */
export type AnyHandler = (item: never) => unknown;

type HandlerPromise = PromiseLike<unknown> & { readonly [CANCEL]?: () => void };

/** A running consumer. */
export interface Consumption {
  /** True if the handler will not be called again. */
  readonly closed: boolean;
  /** Stops the consumer. A running handler is not interrupted, except that of `consumeTasks`. */
  close(): void;
  [Symbol.dispose](): void;
}

export interface ConsumerParts {
  readonly cursor: Cursor;
  /** Creates the buffer for batches that arrive while the handler is busy. */
  readonly pending: () => PendingBatches;
  readonly handler: AnyHandler;
  /** Detects handler calls that hang. Each call is identified by the offset of its item. */
  readonly calls: HangWatch<number>;
  /** Called if the consumer ends with an error. */
  readonly onError: (error: unknown) => void;
  /** Called when the buffer may have room for more batches. */
  readonly onRoom: () => void;
}

/**
 * Passes items to a handler one at a time, each after the promise of the previous one has settled. History is read from
 * the log at the handler's pace. After that, new batches that arrive while the handler is busy are buffered by the
 * backpressure policy. So even a handler that hangs cannot use more memory than its policy allows.
 */
export class Consumer implements Listener, Consumption {
  readonly #parts: ConsumerParts;
  #pending: PendingBatches;
  /** True while an item is being read or handled. */
  #busy = false;
  /** True once the history has been handled: new batches now go to the buffer. */
  #live = false;
  #closed = false;
  /** True once the store has closed; buffered items are still handled. */
  #storeClosed = false;
  /** The newest batch that was handled. */
  #handled: number;
  /** The offsets of erasures that came while the handler was busy. The filter or the policy may skip their batches. */
  #erasures: number[] = [];
  /** Aborts the running handler, if its promise supports that. */
  #cancel: (() => void) | undefined;
  readonly #endCallbacks: (() => void)[] = [];

  constructor(parts: ConsumerParts) {
    this.#parts = parts;
    this.#pending = parts.pending();
    this.#handled = parts.cursor.next - 1;
    parts.cursor.onLoaded = () => this.pump();
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** The newest batch that was handled or skipped. */
  get offset(): number {
    return this.#handled;
  }

  /** True if its policy can make writers wait. */
  get blocks(): boolean {
    return this.#pending.blocks === true;
  }

  /** True while writers have to wait for this consumer. */
  get isFull(): boolean {
    return !this.#closed && !this.#storeClosed && this.#pending.isFull;
  }

  /** Registers a function to call when the consumer ends. */
  onEnd(act: () => void): void {
    this.#endCallbacks.push(act);
  }

  deliver(batch: AnyBatch): void {
    const { cursor } = this.#parts;
    if (this.#closed || batch.offset < cursor.next) return;
    if (!this.#busy) this.pump();
    else if (this.#live) this.#buffer();
  }

  reset(): void {
    // Keep the buffered batches unless the restore has reset this cursor.
    if (this.#parts.cursor.isReset) {
      this.#pending = this.#parts.pending();
      this.#live = false;
      this.#erasures = [];
      this.#parts.onRoom();
    }
    if (!this.#busy) this.pump();
  }

  end(): void {
    this.#storeClosed = true;
    this.#parts.calls.stop();
    this.#parts.onRoom();
    if (!this.#busy) this.pump();
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#parts.cursor.close();
    for (const end of this.#endCallbacks) end();
    this.#parts.onRoom();
    this.#cancel?.();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  /** Handles pending items until there are none, or the handler returns a promise. */
  pump(): void {
    try {
      while (!this.#closed && !this.#busy) {
        // Set before reading: the stream's filter may write to the store, which calls `deliver` again.
        this.#busy = true;
        const item = this.#next();
        if (item === undefined) {
          this.#busy = false;
          break;
        }
        this.#handle(item);
      }
      if (this.#storeClosed && !this.#busy) this.close();
    } catch (error) {
      this.#fail(error);
    }
  }

  #next(): AnyConsumed | undefined {
    const isErasureDue = (this.#erasures[0] ?? Infinity) <= this.#handled;
    const buffered = isErasureDue ? undefined : this.#pending.take();
    if (buffered !== undefined) {
      if ('meta' in buffered && erasesOf(buffered) !== undefined)
        this.#erasures = this.#erasures.filter((offset) => offset !== buffered.offset);
      this.#parts.onRoom();
      return buffered;
    }
    const erasure = this.#erasures.shift();
    if (erasure !== undefined) return { marker: 'progress', offset: Math.max(erasure, this.#handled), erasure };
    const { cursor } = this.#parts;
    const item = cursor.take();
    if (item === undefined) {
      this.#live = !cursor.isBehind;
      this.#handled = cursor.next - 1;
    }
    return item;
  }

  /** Moves new batches to the buffer. */
  #buffer(): void {
    const { cursor } = this.#parts;
    try {
      for (let item = cursor.take(); item !== undefined; item = cursor.take()) {
        if ('marker' in item && item.marker === 'caughtUp') return cursor.postponeCaughtUp();
        const erasure = 'marker' in item ? item.erasure : erasesOf(item);
        if (erasure !== undefined && cursor.hasMarkers) this.#erasures.push(item.offset);
        // Do not buffer markers: progress markers are only needed by streams that receive no batches.
        if (!('marker' in item)) this.#pending.add(item);
      }
    } catch (error) {
      this.#fail(error);
    }
  }

  #handle(item: PendingItem | Marker): void {
    const outcome = this.#parts.handler(item as never);
    if (isThenable(outcome)) return void this.#settle(outcome, item);
    if (outcome !== undefined) checkHandled(outcome, 'consumeTasks');
    this.#finish(item);
  }

  async #settle(outcome: HandlerPromise, item: PendingItem | Marker): Promise<void> {
    const { calls } = this.#parts;
    calls.begin(item.offset);
    try {
      // Check for an own property: an RPC proxy can return a function for any key.
      if (Object.hasOwn(outcome, CANCEL)) this.#cancel = outcome[CANCEL];
      if (this.#closed) this.#cancel?.();
      checkHandled(await outcome, 'consumeTasks');
    } catch (error) {
      this.#fail(error);
      return;
    } finally {
      this.#cancel = undefined;
    }
    calls.end(item.offset);
    this.#finish(item);
    this.pump();
  }

  #finish({ offset }: PendingItem | Marker): void {
    this.#busy = false;
    this.#handled = offset;
  }

  #fail(error: unknown): void {
    this.#busy = false;
    if (this.#closed) return;
    this.close();
    this.#parts.onError(error);
  }
}
