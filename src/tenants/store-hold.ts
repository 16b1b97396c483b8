import type { Hold, HostedStore } from './hosting.js';
import type { ResidentStore } from './resident-store.js';

export class CallerHold implements Hold {
  readonly name: string;
  readonly store: HostedStore;
  readonly #resident: ResidentStore;
  #onRelease: (() => void) | undefined;
  #listener: (() => void) | undefined;
  /** Created lazily, because creating it would take most of the time of a short `use`. */
  #controller: AbortController | undefined;

  constructor(name: string, resident: ResidentStore, onRelease: () => void) {
    this.name = name;
    this.store = resident.store;
    this.#resident = resident;
    this.#onRelease = onRelease;
  }

  get isOwner(): boolean {
    return this.#resident.claim.isOwner;
  }

  get buildFailure(): Hold['buildFailure'] {
    return this.#resident.buildFailure;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    return this.#controller.signal;
  }

  onAbort(listener: () => void): void {
    if (this.#controller?.signal.aborted === true) listener();
    else this.#listener = listener;
  }

  abort(): void {
    if (this.signal.aborted) return;
    this.#controller!.abort();
    this.#listener?.();
  }

  readonly release = (): void => {
    const onRelease = this.#onRelease;
    this.#onRelease = undefined;
    onRelease?.();
  };

  [Symbol.dispose](): void {
    this.release();
  }
}
