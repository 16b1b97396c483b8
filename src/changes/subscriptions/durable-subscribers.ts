import type { Emitter } from './delivery/emitter.js';
import type { Reports } from './subscription-reports.js';

/** State shared by all attempts to subscribe under one name, or to one Observable, in this process. */
export interface Attempts {
  readonly reports: Reports;
  /** Holds the emitter of the newest term. */
  readonly owner: { emitter?: Emitter };
}

interface Closable {
  readonly isEnded: boolean;
  /** True while acknowledgements are still expected, even after the subscriber has ended. */
  readonly isWorking: boolean;
  close(isHandover: boolean): Promise<void>;
}

/** The subscribers whose positions outlive a store. They end before the store saves positions for the last time. */
export class DurableSubscribers {
  isClosed = false;
  /** Keyed by subscription name, because each attempt may create its own Observable. */
  readonly attempts = new Map<string, Attempts>();
  readonly #all = new Set<Closable>();
  #closing: Promise<unknown> | undefined;

  add(subscriber: Closable): void {
    for (const one of this.#all) if (one.isEnded && !one.isWorking) this.#all.delete(one);
    this.#all.add(subscriber);
  }

  /** Returns a promise only if there is something to wait for, so that an idle store closes in the same turn. */
  close(isHandover = false): Promise<unknown> | undefined {
    if (this.isClosed) return this.#closing;
    this.isClosed = true;
    const isWorking = [...this.#all].some((one) => one.isWorking);
    const closing = Promise.all([...this.#all].map((one) => one.close(isHandover)));
    return (this.#closing = isWorking ? closing : undefined);
  }
}
