import type { Subscription } from 'rxjs';

import { erasesOf, type AnyBatch } from '../../../core/facade.js';
import { host } from '../host.js';
import { StoreStates, type ServedStore, type StateListener } from '../resources/store-states.js';

/** A stream that follows the log. */
export interface Watcher {
  /** The store has new batches, has been restored, or has closed. */
  wake(): void;
  /** Is called within a restore. */
  noteRestore(): void;
  /** Is called within the commit, with the batch that still has the erased values. */
  noteErasure(batch: AnyBatch): void;
}

/** Tells streams about writes in a later turn of the event loop, so that a write costs the same for any number. */
export class LogWatch {
  isStoreClosed = false;
  readonly #store: ServedStore;
  readonly #watchers = new Set<Watcher>();
  #subscription: Subscription | undefined;
  #isWaking = false;

  constructor(store: ServedStore) {
    this.#store = store;
  }

  add(watcher: Watcher): void {
    this.#subscription ??= this.#subscribe();
    this.#watchers.add(watcher);
  }

  delete(watcher: Watcher): void {
    if (!this.#watchers.delete(watcher) || this.#watchers.size > 0) return;
    this.#subscription!.unsubscribe();
    this.#subscription = undefined;
  }

  #subscribe(): Subscription {
    const listener: StateListener = {
      deliver: (batch) => {
        if (erasesOf(batch) !== undefined) for (const watcher of this.#watchers) watcher.noteErasure(batch);
        void this.#wakeSoon();
      },
      reset: () => {
        for (const watcher of this.#watchers) watcher.noteRestore();
        void this.#wakeSoon();
      },
    };
    const { listeners } = StoreStates.of(this.#store);
    const subscription = StoreStates.observe(this.#store).subscribe({
      complete: () => {
        this.isStoreClosed = true;
        void this.#wakeSoon();
      },
    });
    listeners.add(listener);
    subscription.add(() => listeners.delete(listener));
    return subscription;
  }

  async #wakeSoon(): Promise<void> {
    if (this.#isWaking) return;
    this.#isWaking = true;
    await host.pause();
    this.#isWaking = false;
    for (const watcher of this.#watchers) watcher.wake();
  }
}
