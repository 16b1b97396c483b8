import type { EventParts } from '../../../commands/events/events-feature.js';
import { oldDataOf, type OldData } from '../../../history/old-data.js';
import { Cancellation, type Abort } from '../../../platform/async/abort.js';

/** The size up to which loaded events are kept for later commands. */
const BYTES_MAX = 2 ** 26;

/** The result of a transaction that has read events which must first be loaded from a shared log. */
export class MissingStreams {
  readonly streams = new Set<string>();
}

/** Caches old events for handlers. A transaction cannot wait, so it runs again once its events are loaded. */
export class OldStreams {
  readonly #events: OldData | undefined;
  readonly #signal: Abort;
  readonly #loaded = new Set<string>();
  #mustRelease = false;

  constructor(parts: EventParts, signal: Abort = new Cancellation()) {
    this.#events = oldDataOf(parts);
    this.#signal = signal;
  }

  /** Gives `tx` the loaded events. If it needs more, it adds their stream to `missing`, and fails. */
  provide(tx: object, missing: MissingStreams): void {
    this.#events?.provide(tx, missing.streams);
  }

  async load({ streams }: MissingStreams): Promise<void> {
    for (const stream of streams) {
      // Loading a stream twice pins the fork's new batches until `release` is called.
      this.#mustRelease ||= this.#loaded.has(stream);
      this.#loaded.add(stream);
      await this.#events!.load(stream, this.#signal, (bytes) => (this.#mustRelease ||= bytes > BYTES_MAX));
    }
  }

  /** Releases the cache if it is too large or pins batches. Call it between commands. */
  trim(): void {
    if (this.#mustRelease) this.release();
  }

  release(): void {
    this.#events?.release();
    this.#loaded.clear();
    this.#mustRelease = false;
  }
}
