// Reads a subscription step by step, so that a test knows exactly which batches are acknowledged.
import { onTestFinished } from 'vitest';

import type { AnyMessage } from '../../../src/changes/subscriptions/subscription-types.js';
import { messagesOf, type Subscribable } from './subscribers.js';

export class NamedReader {
  /** Unsubscribes, and leaves the last message unacknowledged. */
  readonly stop: () => void;
  readonly #arrived: AnyMessage[] = [];
  #last: AnyMessage | undefined;
  #end: { readonly error?: Error } | undefined;
  #wake: (() => void) | undefined;

  constructor(store: Subscribable, options: object) {
    const end = (error?: Error): void => {
      this.#end ??= error === undefined ? {} : { error };
      this.#wake?.();
    };
    const subscription = messagesOf(store, { maxUnacked: 1, ...options }).subscribe({
      next: (message) => {
        this.#arrived.push(message);
        this.#wake?.();
      },
      error: end,
      complete: end,
    });
    this.stop = () => {
      subscription.unsubscribe();
      end();
    };
    onTestFinished(() => this.finish());
  }

  /** Acknowledges the last message, and waits for the next one. Undefined if the subscription has ended. */
  async next(): Promise<AnyMessage | undefined> {
    if (this.#end === undefined) this.#last?.ack();
    while (this.#arrived.length === 0 && this.#end === undefined)
      await new Promise<void>((resolve) => (this.#wake = resolve));
    if (this.#end?.error !== undefined) throw this.#end.error;
    return (this.#last = this.#end === undefined ? this.#arrived.shift() : undefined);
  }

  /** The offsets of the next messages. The last one is not acknowledged. */
  async take(count: number): Promise<number[]> {
    const offsets: number[] = [];
    while (offsets.length < count) offsets.push((await this.next())!.offset);
    return offsets;
  }

  /** Unsubscribes, and acknowledges all messages that have arrived, so that closing the store does not wait. */
  finish(): void {
    this.stop();
    for (const message of [this.#last, ...this.#arrived.splice(0)]) message?.ack();
  }
}

export const readNamed = (store: Subscribable, options: object) => new NamedReader(store, options);

/** Reads up to a batch, which stays unacknowledged, and returns its offset. By default, that is the first one. */
export async function readNamedUpTo(store: Subscribable, options: object, last = 0): Promise<number> {
  const reader = readNamed(store, options);
  try {
    for (;;) {
      const { offset } = (await reader.next())!;
      if (offset >= last) return offset;
    }
  } finally {
    reader.stop();
  }
}
