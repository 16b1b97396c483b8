// A browser suspends a page when it puts it into the back/forward cache (`pagehide`, `pageshow`), and Chromium also
// when it freezes a hidden tab (`freeze`, `resume`): https://wicg.github.io/page-lifecycle/. Workers are not told.

import { Cancellation, onAbort } from '../async/abort.js';

type Listen = (type: string, listener: () => void, capture: boolean) => void;

const host = globalThis as { addEventListener?: Listen; removeEventListener?: Listen };

/** Tells when the page stops running, and when it runs again. Outside of a page, it is never suspended. */
export class PageLifecycle {
  #suspension = new Cancellation();
  #resumed = Promise.resolve();
  #resolveResumed: (() => void) | undefined;
  readonly #listeners = Object.entries({
    pagehide: () => this.#suspend(),
    freeze: () => {
      this.#suspend();
      this.#onFreeze();
    },
    pageshow: () => this.#resume(),
    resume: () => this.#resume(),
  });

  readonly #onFreeze: () => void;

  /** @param onFreeze called just before Chromium freezes the page */
  constructor(onFreeze: () => void) {
    this.#onFreeze = onFreeze;
    // `freeze` and `resume` are fired at the document and do not bubble, so the window must capture them.
    for (const [type, listener] of this.#listeners) host.addEventListener?.(type, listener, true);
  }

  /** True from the event that announces a suspension. Other listeners of that event still run. */
  get isSuspended(): boolean {
    return this.#suspension.aborted;
  }

  /** Resolves when the page is not suspended. */
  get resumed(): Promise<void> {
    return this.#resumed;
  }

  /** Calls `act` when the page is suspended, or at once if it is. Returns a function that stops listening. */
  onSuspend(act: () => void): () => void {
    if (this.isSuspended) act();
    return onAbort(this.#suspension, act);
  }

  close(): void {
    for (const [type, listener] of this.#listeners) host.removeEventListener?.(type, listener, true);
  }

  #suspend(): void {
    if (this.isSuspended) return;
    this.#resumed = new Promise((resolve) => (this.#resolveResumed = resolve));
    this.#suspension.abort();
  }

  #resume(): void {
    if (!this.isSuspended) return;
    this.#suspension = new Cancellation();
    this.#resolveResumed?.();
  }
}
