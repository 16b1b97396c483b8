import type { Synced } from '../client/client-types.js';
import type { LiveSource } from './live-source.js';

/** Returns a value equal to `next`, with as many objects of `last` as it can. */
export type Reuse = (last: unknown, next: unknown) => unknown;

/**
 * The result of a query, as `useSyncExternalStore` needs it: the same object until it changes. It holds nothing in the
 * source until `subscribe`, so React may drop a render.
 */
export class ResultSnapshots<R extends Synced<unknown>> {
  /** True from the first loaded result on. A client's query can load again later, when it needs further rows. */
  hasLoaded = false;
  readonly #source: LiveSource<R>;
  readonly #reuse: Reuse;
  #result: R | undefined;
  /** The stamp of the source when the result was read; undefined if it was emitted. */
  #readAt: unknown;
  #failure: { readonly error: unknown } | undefined;
  #isSubscribed = false;

  constructor(source: LiveSource<R>, reuse: Reuse) {
    this.#source = source;
    this.#reuse = reuse;
  }

  /** Returns the current result. React calls it again before committing, to detect writes. @throws the query's error */
  readonly get = (): R => {
    if (this.#failure !== undefined) throw this.#failure.error;
    if (this.#result === undefined || (!this.#isSubscribed && !this.#isUpToDate()))
      this.#set(this.#source.peek(), this.#source.stamp());
    return this.#result!;
  };

  readonly subscribe = (onChange: () => void): (() => void) => {
    const subscription = this.#source.live().subscribe({
      next: (result) => {
        // Skip a store's first emission if nothing was written since the render. A function's results cannot be
        // compared.
        if (!this.#isSubscribed && !this.#source.isSynced && this.#isUpToDate()) return;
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

  #set(given: R, readAt: unknown): void {
    const last = this.#result;
    const next = last === undefined ? given : { ...given, value: this.#reuse(last.value, given.value) };
    const names = Object.keys({ ...last, ...next }) as (keyof R)[];
    if (last === undefined || names.some((name) => !Object.is(next[name], last[name]))) this.#result = next;
    this.hasLoaded ||= !next.isLoading;
    this.#readAt = readAt;
  }
}
