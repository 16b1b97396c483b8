import type { Observable, Subscription } from 'rxjs';

import { toCloudEvents } from '../../../../src/entries/formats.js';
import type { MemoirError } from '../../../../src/entries/index.js';
import type { AnyMessage } from '../../../../src/changes/subscriptions/subscription-types.js';
import type { AppNode } from './releases.js';
import { isUnfit } from './server.js';

/** Stores each event once, together with its position, from whichever node it is connected to. */
export class Ledger {
  /** The id of each message, and that of the timer which has rung. */
  readonly entries: (readonly [message: string, timer: string])[] = [];
  /** The batch of the saved position. */
  offset = 0;
  isPaused = false;
  readonly #fail: (error: unknown) => void;
  #position: string | undefined;
  #subscription: Subscription | undefined;

  constructor(fail: (error: unknown) => void) {
    this.#fail = fail;
  }

  /** Does nothing while it is subscribed. */
  connect(node: AppNode): void {
    if (this.isPaused) return this.#subscription?.unsubscribe();
    if (this.#subscription?.closed === false || node.status().state !== 'running' || node.store.head === 0) return;
    const messages = node.store.changes({ events: ['Rang'], from: 1, after: this.#position, progressEvery: 1 });
    this.#subscription = (messages as Observable<unknown> as Observable<AnyMessage>).subscribe({
      next: (message) => this.#store(message),
      error: (error: MemoirError) => error.code === 'StoreClosed' || isUnfit(error) || this.#fail(error),
    });
  }

  #store(message: AnyMessage): void {
    if (message.previous !== this.#position) this.#fail(new Error(`batch ${message.offset} follows another position`));
    for (const { id, data } of toCloudEvents(message)) this.entries.push([id, data['id'] as string]);
    this.#position = message.position;
    this.offset = message.offset;
    message.ack();
  }
}
