import { detached } from '../../platform/async/async-context.js';
import { backgroundTurn } from '../../platform/scheduling/time-slices.js';
import type { Retention } from './retention.js';

export interface BackgroundTrimParts {
  readonly retention: Pick<Retention, 'needsMaintenance' | 'maintain'>;
  /** Drops cached states of history that has been removed. */
  readonly trim: () => void;
  /** Returns true once the store is closed, which stops the background work. */
  readonly isClosed: () => boolean;
  /** Waits for an idle turn of the event loop, without keeping the process alive. */
  readonly idle: () => Promise<void>;
}

/**
 * Removes history that nothing reads any more, and completes indexes, one slice per idle turn. Transactions remove
 * history, too, as they end; this covers quiet times, for example after a view is closed that was held for long.
 */
export class BackgroundTrim {
  #isRunning = false;

  constructor(readonly parts: BackgroundTrimParts) {}

  /** Does nothing if it is already running. */
  start(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    void detached(() => this.#run());
  }

  async #run(): Promise<void> {
    const { retention, trim, isClosed, idle } = this.parts;
    for (;;) {
      await backgroundTurn(idle);
      // A transaction may have removed the rest in the meantime.
      if (isClosed() || !retention.needsMaintenance) break;
      retention.maintain();
      trim();
    }
    this.#isRunning = false;
  }
}
