// A target behind `handleMessages`, which a test can take down, or make hang.
import type { Observable } from 'rxjs';
import { expect, onTestFinished } from 'vitest';

import { handleMessages, type HandleOptions, type MessageContext } from '../../../src/entries/index.js';
import type { AnyMessage } from '../../../src/changes/subscriptions/subscription-types.js';
import { describeMessage } from './subscribers.js';

export class TestTarget {
  /** Every call, also those that have failed. */
  readonly calls: (MessageContext & { readonly message: AnyMessage })[] = [];
  readonly handled: AnyMessage[] = [];
  /** By key. */
  readonly rows = new Map<unknown, unknown>();
  readonly unsubscribe: () => void;
  state: 'up' | 'down' | 'hanging';
  end: unknown;
  #resume: (() => void) | undefined;
  #taken = 0;

  constructor(messages: Observable<AnyMessage>, state: TestTarget['state'] = 'up', options: HandleOptions = {}) {
    this.state = state;
    const handle = (message: AnyMessage, context: MessageContext) => this.#handle(message, context);
    const subscription = messages
      .pipe(handleMessages(handle, { retry: { firstMs: 1, maxMs: 4 }, ...options }))
      .subscribe({ error: (error) => (this.end = error), complete: () => (this.end = 'complete') });
    this.unsubscribe = () => subscription.unsubscribe();
    onTestFinished(this.unsubscribe);
  }

  /** Waits until exactly these messages have been handled since the last call. */
  async gets(...expected: string[]): Promise<void> {
    const got = () => this.handled.slice(this.#taken).map(describeMessage);
    await expect.poll(got, { interval: 2, timeout: 10_000 }).toEqual(expected);
    this.#taken = this.handled.length;
  }

  /** Waits for one more call than there were `before`. */
  async isCalled(before = this.calls.length): Promise<void> {
    await expect.poll(() => this.calls.length, { interval: 2, timeout: 10_000 }).toBeGreaterThan(before);
  }

  resume(state: TestTarget['state'] = 'up'): void {
    this.state = state;
    this.#resume?.();
  }

  async #handle(message: AnyMessage, context: MessageContext): Promise<void> {
    this.calls.push({ ...context, message });
    if (this.state === 'hanging') await new Promise<void>((resolve) => (this.#resume = resolve));
    if (this.state === 'down') throw new Error(`cannot write ${JSON.stringify([message.changes, message.events])}`);
    if (message.marker === 'reset') this.rows.clear();
    for (const { key, after } of message.changes) {
      if (after === undefined) this.rows.delete(key);
      else this.rows.set(key, after);
    }
    this.handled.push(message);
  }
}
