// A subscriber for tests: it keeps a copy, and acknowledges at once or when it is told to.
import type { Observable } from 'rxjs';
import { expect, onTestFinished } from 'vitest';

import type { MemoirError } from '../../../src/entries/index.js';
import type { AnyMessage } from '../../../src/changes/subscriptions/subscription-types.js';

export interface Subscribable {
  readonly head: number;
  changes(options: never): unknown;
}

/** A new subscription starts at the head, unless the options have `from` or `initial`. */
export function messagesOf(store: Subscribable, options: object): Observable<AnyMessage> {
  const needsStart = ('name' in options || 'after' in options) && Reflect.get(options, 'initial') !== true;
  return store.changes((needsStart ? { from: 'now', ...options } : options) as never) as Observable<AnyMessage>;
}

/** `reset a,b`, `loaded a,b`, `rows <keys>`, or the offset with `<kind> <key>` of each change and the event types. */
export function describeMessage({ marker, tables, load, offset, changes, events }: AnyMessage): string {
  if (marker !== undefined) return `${marker} ${tables?.join() ?? offset}`;
  if (load !== undefined) return `rows ${changes.map(({ key }) => key as string).join()}`;
  const parts = [...changes.map(({ kind, key }) => `${kind} ${key as string}`), ...events.map(({ type }) => type)];
  return `${offset}: ${parts.join()}`;
}

export class TestSubscriber {
  readonly messages: AnyMessage[] = [];
  /** By table and key. */
  readonly copy: Map<string, unknown>;
  readonly unsubscribe: () => void;
  end: 'complete' | MemoirError | undefined;
  isHolding: boolean;
  readonly #held: AnyMessage[] = [];
  #taken = 0;

  constructor(messages: Observable<AnyMessage>, { isHolding = false, copy = new Map<string, unknown>() } = {}) {
    this.copy = copy;
    this.isHolding = isHolding;
    const subscription = messages.subscribe({
      next: (message) => this.#handle(message),
      error: (error: MemoirError) => (this.end = error),
      complete: () => (this.end = 'complete'),
    });
    this.unsubscribe = () => subscription.unsubscribe();
    onTestFinished(this.unsubscribe);
  }

  /** Waits until exactly these messages have come since the last call. */
  async gets(...expected: string[]): Promise<void> {
    const got = () => this.messages.slice(this.#taken).map(describeMessage);
    await expect.poll(() => got().length >= expected.length || (this.end ?? got()), { interval: 1 }).toBe(true);
    await new Promise((resolve) => setTimeout(resolve, 3));
    expect(got()).toEqual(expected);
    this.#taken = this.messages.length;
  }

  async ends(): Promise<unknown> {
    await expect.poll(() => this.end, { interval: 1 }).toBeDefined();
    return this.end;
  }

  /** Acknowledges all that it has got, and will get. */
  resume(): void {
    this.isHolding = false;
    for (const message of this.#held.splice(0)) message.ack();
  }

  #handle(message: AnyMessage): void {
    this.messages.push(message);
    for (const table of message.marker === 'reset' ? message.tables : [])
      for (const key of this.copy.keys()) if (key.startsWith(`${table} `)) this.copy.delete(key);
    for (const { table, key, after } of message.changes) {
      if (after === undefined) this.copy.delete(`${table} ${key as string}`);
      else this.copy.set(`${table} ${key as string}`, after);
    }
    if (this.isHolding) this.#held.push(message);
    else message.ack();
  }
}

export const subscribe = (
  store: Subscribable,
  options: object,
  how?: ConstructorParameters<typeof TestSubscriber>[1],
) => new TestSubscriber(messagesOf(store, options), how);
