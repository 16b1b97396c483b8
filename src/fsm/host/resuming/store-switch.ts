import { MemoirError, onAbort, type Position, type Tables } from '../../../core/facade.js';
import type { ReadableStore } from '../../../store/facade.js';

/** A store that another one may replace. */
export interface Generation<Store = ReadableStore<Tables>> {
  readonly store: Store;
  /** Aborted before the store is closed. */
  readonly retired: AbortSignal;
}

/** Stores that replace each other. */
export class StoreSwitch<Store extends ReadableStore<Tables> = ReadableStore<Tables>> {
  current: Generation<Store>;
  /** Why no store follows, unless they were closed. */
  failure: MemoirError | undefined;
  readonly #watchers: ((generation: Generation) => void)[] = [];
  readonly #waiting = new Set<() => void>();
  /** For the lineage of each store that was replaced before its first batch, the one that has followed it. */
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

  /** Says that no store follows. */
  end(failure?: MemoirError): void {
    this.#isEnded = true;
    this.failure ??= failure;
    this.#wake();
  }

  /** Calls `act` with the present generation, and with each later one. */
  forEach(act: (generation: Generation) => void): void {
    this.#watchers.push(act);
    act(this.current);
  }

  /**
   * Calls `act` at once, or in the turn in which `isBetween` ends, so that it misses no batch. It gets a retired store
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

  /** Moves a position of an empty store to its successor, since every log continues an empty one. */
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
