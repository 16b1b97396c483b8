import type { Feed } from '../../log/memory/feed.js';
import type { OnError } from '../../log/streams/guarded-subscriber.js';
import { STREAM_OPTIONS, type AnyStreamOptions, type Streams } from '../../log/streams/streams.js';
import type { Subscribers } from '../../log/streams/subscribers.js';
import { detached } from '../../platform/async/async-context.js';
import { checkOptions, MemoirError, show } from '../../platform/errors.js';
import { HangWatch, showDuration, STUCK_MS } from '../../platform/scheduling/hang-watch.js';
import type { Warn } from '../../platform/warnings.js';
import { createPending, type PendingBatches } from './backpressure.js';
import { Consumer, type AnyHandler, type Consumption } from './consumer.js';

/** Options of `consume` for any store. */
export interface AnyConsumeOptions extends AnyStreamOptions {
  readonly policy: unknown;
}

interface ConsumersParts {
  readonly streams: Streams;
  readonly feed: Feed;
  readonly subscribers: Subscribers;
  readonly onError: OnError;
  readonly settings: { readonly warn: Warn };
}

/** The running consumers of a store, and the writers that wait for them. */
export class Consumers {
  readonly #parts: ConsumersParts;
  /** The consumers that can make writers wait. */
  readonly blocking = new Set<Consumer>();
  /** Resolve the writers that wait for a consumer. */
  readonly #pendingWriters: (() => void)[] = [];

  constructor(parts: ConsumersParts) {
    this.#parts = parts;
  }

  consume(handler: AnyHandler, options: AnyConsumeOptions, mayBlock: boolean): Consumption {
    if (typeof handler !== 'function')
      throw new MemoirError('OptionInvalid', `the handler must be a function, got ${show(handler)}`);
    checkOptions('consume', options, ['policy', ...STREAM_OPTIONS.filter((name) => name !== 'hold')]);
    const { policy, label = 'consume()', ...rest } = options;
    const pending = (): PendingBatches => createPending(policy, mayBlock);
    const onRoom = (): void => {
      if (this.#pendingWriters.length === 0 || this.isFull) return;
      for (const wake of this.#pendingWriters.splice(0)) wake();
    };
    const { streams, feed, subscribers, onError } = this.#parts;
    const cursor = streams.cursor(rest);
    const calls = new HangWatch<number>(STUCK_MS, (offset, ms) => this.#warnOfHang(label, offset, ms));
    const consumer = new Consumer({ cursor, pending, handler, calls, onError, onRoom });
    consumer.onEnd(() => calls.stop());
    consumer.onEnd(feed.add(consumer));
    consumer.onEnd(subscribers.add('consume', label, () => consumer.offset));
    consumer.onEnd(() => this.blocking.delete(consumer));
    if (consumer.blocks) this.blocking.add(consumer);
    detached(() => consumer.pump());
    return consumer;
  }

  /** True while a consumer with the policy `block` makes writers wait. */
  get isFull(): boolean {
    for (const consumer of this.blocking) if (consumer.isFull) return true;
    return false;
  }

  /** Releases all waiting writers, because the store is closing. */
  stopBlocking(): void {
    this.blocking.clear();
    for (const wake of this.#pendingWriters.splice(0)) wake();
  }

  /** Resolves when `isFull` is false, in the order of the calls. */
  async waitForRoom(): Promise<void> {
    while (this.isFull) await new Promise<void>((resolve) => this.#pendingWriters.push(resolve));
  }

  #warnOfHang(holder: string, offset: number, ms: number): void {
    const message = (): string =>
      `the consumer ${show(holder)} has been handling batch ${offset} for ${showDuration(ms)}, and gets no other ` +
      'meanwhile. Give the calls of its handler a timeout, or do long work in a loop over `follow`';
    this.#parts.settings.warn('ConsumerHanging', { holder, offset }, message);
  }
}
