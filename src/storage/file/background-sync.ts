import { platform } from '../../platform/platform.js';
import type { Host } from './host/host.js';

/** Syncs some time after an append, for the policy `timed`. */
export class BackgroundSync {
  readonly #host: Host;
  readonly #everyMs: number;
  readonly #sync: () => Promise<void>;
  /** The scheduled sync, and when it is due. */
  #next: { readonly at: number; readonly cancel: () => void } | undefined;
  #running: Promise<void> | undefined;

  /** @param sync must not reject */
  constructor(host: Host, everyMs: number, sync: () => Promise<void>) {
    this.#host = host;
    this.#everyMs = everyMs;
    this.#sync = sync;
  }

  /** Whether the scheduled sync is late, because the program has not returned to the event loop. */
  get isOverdue(): boolean {
    return this.#next !== undefined && platform.elapsed() > this.#next.at;
  }

  /** Does nothing if a sync is scheduled already. */
  schedule(): void {
    if (this.#next !== undefined) return;
    const cancel = this.#host.after(this.#everyMs, () => {
      this.#next = undefined;
      const running = this.#sync().finally(() => {
        if (this.#running === running) this.#running = undefined;
      });
      this.#running = running;
    });
    this.#next = { at: platform.elapsed() + this.#everyMs, cancel };
  }

  /** Cancels the scheduled sync. Returns the one that is running, if any. */
  stop(): Promise<void> | undefined {
    this.#next?.cancel();
    this.#next = undefined;
    return this.#running;
  }
}
