import { MemoirError, onAbort, type Position, type Tables } from '../../../core/facade.js';
import type { ReadableStore } from '../../../store/facade.js';

/** A store that another one may replace. */
export interface Generation<Store = ReadableStore<Tables>> {
  readonly store: Store;
  /** Aborted before the store is closed. */
  readonly retired: AbortSignal;
}

/** Holds the current store, and notifies its users when another store replaces it. */
export class StoreSwitch<Store extends ReadableStore<Tables> = ReadableStore<Tables>> {
  current: Generation<Store>;
  /** The error that prevented the next store from opening; undefined after a normal close. */
  failure: MemoirError | undefined;
  readonly #watchers = new Set<(generation: Generation) => void>();
  readonly #waiting = new Set<() => void>();
  /** Maps the lineage of a store that was replaced while empty to the lineage of its successor. */
  readonly #successors = new Map<unknown, string>();
  #isEnded = false;

  constructor(first: Generation<Store>) {
    this.current = first;
  }

  /** True while the store is closed, and another one may follow. */
  get isBetween(): boolean {
    return !this.#isEnded && this.current.retired.aborted;
  }

  replace(next: Generation<Store>): void {
    const { head, lineage } = this.current.store;
    if (head === 0) this.#successors.set(lineage, next.store.lineage);
    this.current = next;
    for (const watch of this.#watchers) watch(next);
    this.#wake();
  }

  /** Marks the current store as the last one. */
  end(failure?: MemoirError): void {
    this.#isEnded = true;
    this.failure ??= failure;
    this.#wake();
  }

  /** Calls `act` with the current generation, and with each later one. Returns a function that stops that. */
  forEach(act: (generation: Generation) => void): () => void {
    this.#watchers.add(act);
    act(this.current);
    return () => void this.#watchers.delete(act);
  }

  /**
   * Calls `act` immediately, or as soon as `isBetween` ends, so that it misses no batch. It gets a retired store
   * if no other follows. Returns a function that cancels the call.
   */
  whenSettled(act: (generation: Generation) => void): () => void {
    const call = (): void => act(this.current);
    if (this.isBetween) this.#waiting.add(call);
    else call();
    return () => void this.#waiting.delete(call);
  }

  /** Resolves when `isBetween` ends, or the signal aborts. */
  async settled(signal?: AbortSignal): Promise<void> {
    if (signal?.aborted === true) return;
    const stops: (() => void)[] = [];
    await new Promise<unknown>((resolve) =>
      stops.push(
        this.whenSettled(resolve),
        onAbort(signal, () => resolve(undefined)),
      ),
    );
    for (const stop of stops) stop();
  }

  /** Translates a position in a replaced, empty store to its successor's lineage: any log continues an empty one. */
  adopt<A>(point: A): A {
    const lineage = this.#successors.get((point as Partial<Position> | null | undefined)?.lineage);
    return lineage === undefined ? point : { ...point, lineage };
  }

  #wake(): void {
    for (const call of Array.from(this.#waiting)) if (this.#waiting.delete(call)) call();
  }
}

/** True if a stream has ended only because its store was closed. @param error undefined if it has completed */
export function isInterrupted({ retired }: Generation, error: unknown): boolean {
  return retired.aborted && (error === undefined || (error instanceof MemoirError && error.code === 'StoreClosed'));
}
