import type { Synced } from '../entries/client.js';
import type { LiveSource } from './live-source.js';

/** Returns a value equal to `next`, with as many objects of `last` as it can. */
export type Reuse = (last: unknown, next: unknown) => unknown;

/**
 * The result of a query, as `useSyncExternalStore` needs it: the same object until it changes. It holds nothing in the
 * source until `subscribe`, so React may drop a render.
 */
export class ResultSnapshots {
  readonly #source: LiveSource;
  readonly #reuse: Reuse;
  #result: Synced<unknown> | undefined;
  /** The stamp of the source when the result was read; undefined if it was emitted. */
  #readAt: unknown;
  #failure: { readonly error: unknown } | undefined;
  #isSubscribed = false;

  constructor(source: LiveSource, reuse: Reuse) {
    this.#source = source;
    this.#reuse = reuse;
  }

  /** React asks again before it commits a concurrent render, to notice a write in between. @throws the query's error */
  readonly get = (): Synced<unknown> => {
    if (this.#failure !== undefined) throw this.#failure.error;
    if (this.#result === undefined || (!this.#isSubscribed && !this.#isUpToDate()))
      this.#set(this.#source.peek(), this.#source.stamp());
    return this.#result!;
  };

  readonly subscribe = (onChange: () => void): (() => void) => {
    const subscription = this.#source.live().subscribe({
      next: (result) => {
        // The first emission usually repeats what was rendered.
        if (!this.#isSubscribed && this.#isUpToDate()) return;
        this.#set(result, undefined);
        onChange();
      },
      error: (error: unknown) => {
        this.#failure = { error };
        onChange();
      },
    });
    this.#isSubscribed = true;
    return () => {
      this.#isSubscribed = false;
      subscription.unsubscribe();
    };
  };

  #isUpToDate(): boolean {
    return this.#readAt === this.#source.stamp();
  }

  #set({ value: next, isLoading }: Synced<unknown>, readAt: unknown): void {
    const last = this.#result;
    const value = last === undefined ? next : this.#reuse(last.value, next);
    if (last?.isLoading !== isLoading || !Object.is(value, last.value)) this.#result = { value, isLoading };
    this.#readAt = readAt;
  }
}
