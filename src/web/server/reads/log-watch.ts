import type { Subscription } from 'rxjs';

import { erasesOf, type AnyBatch } from '../../../core/facade.js';
import { host } from '../host.js';
import { StoreStates, type ServedStore, type StateListener } from '../resources/store-states.js';

/** A stream that follows the log. */
export interface Watcher {
  /** Called when the store has new batches, has been restored, or has closed. */
  wake(): void;
  /** Called synchronously during a restore. */
  noteRestore(): void;
  /** Called during the commit of an erasure, with the batch that still has the erased values. */
  noteErasure(batch: AnyBatch): void;
}

/** Notifies streams of writes in a later event loop turn, so that a write's cost does not grow with their number. */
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
    const subscription = StoreStates.observe(this.#store, {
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
