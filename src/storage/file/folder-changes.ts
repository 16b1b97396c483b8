import type { Host } from './host/host.js';

/** The longest wait between polls for new entries: file system notifications can be missing or unreliable. */
export const POLL_INTERVAL_MS = 100;

/** Lets the readers of a folder wait until it may have changed. */
export class FolderChanges {
  readonly #host: Host;
  readonly #dir: string;
  readonly #waiting = new Set<() => void>();

  constructor(host: Host, dir: string) {
    this.#host = host;
    this.#dir = dir;
  }

  /** Resolves when the folder may have changed, or after the polling interval. */
  next(): { readonly done: Promise<void>; end(): void } {
    let end = (): void => undefined;
    const done = new Promise<void>((resolve) => {
      const unwatch = this.#host.watch(this.#dir, () => end());
      const cancelTimer = this.#host.after(POLL_INTERVAL_MS, () => end());
      end = () => {
        this.#waiting.delete(end);
        unwatch();
        cancelTimer();
        resolve();
      };
      this.#waiting.add(end);
    });
    return { done, end: () => end() };
  }

  wakeAll(): void {
    for (const wake of this.#waiting) wake();
  }
}
