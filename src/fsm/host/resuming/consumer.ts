import { RELAY, type Relay } from '../../../core/facade.js';
import type { OnError } from './observables.js';
import { isInterrupted, type StoreSwitch, type Generation } from './store-switch.js';

/** Implements `consume` across store replacements. It drains a closed store before it switches to the current one. */
export class ResumingConsumer {
  closed = false;
  readonly #stores: StoreSwitch;
  readonly #onError: OnError;
  readonly #handler: (item: unknown) => unknown;
  readonly #options: () => object;
  #relay: Relay = {};
  #consumer: { close(): void } | undefined;
  #stopWaiting: (() => void) | undefined;

  constructor(stores: StoreSwitch, onError: OnError, handler: (item: unknown) => unknown, options: () => object) {
    this.#stores = stores;
    this.#onError = onError;
    // The handler can close the consumer while history is replayed, before `consume` has returned.
    this.#handler = typeof handler === 'function' ? (item) => (this.closed ? undefined : handler(item)) : handler;
    this.#options = options;
    if (stores.isBetween) this.#continue(undefined);
    else this.#run(stores.current);
  }

  close(): void {
    this.closed = true;
    this.#stopWaiting?.();
    this.#consumer?.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  #run(generation: Generation): void {
    const onEnd = (error: unknown): void => {
      if (this.closed) return;
      if (isInterrupted(generation, error)) this.#continue(error);
      else this.#end(error);
    };
    this.#relay = { ...this.#relay, onEnd };
    this.#consumer = generation.store.consume(this.#handler, { ...this.#options(), [RELAY]: this.#relay } as never);
    if (this.closed) this.#consumer.close();
  }

  /**
   * Resumes the consumer on the store that replaces the node's previous one.
   *
   * @param interruption the error to report if there is no new store, and the node has no failure of its own
   */
  #continue(interruption: unknown): void {
    this.#stopWaiting = this.#stores.whenSettled((generation) => {
      if (generation.retired.aborted) return this.#end(this.#stores.failure ?? interruption);
      try {
        this.#run(generation);
      } catch (error) {
        this.#end(error);
      }
    });
  }

  #end(error: unknown): void {
    this.close();
    if (error !== undefined) this.#onError(error);
  }
}
