import type { EventParts } from '../../../features/events/events-feature.js';
import { oldEventsOf, type OldEvents } from '../../../features/events/old-events.js';
import { Cancellation, type Abort } from '../../../platform/async/abort.js';

/** The size up to which loaded events are kept for later commands. */
const BYTES_MAX = 2 ** 26;

/** Ends a transaction that has asked for events which are only in a shared log. */
export class MissingStreams extends Error {
  constructor(readonly streams: ReadonlySet<string>) {
    super('the command needs events that are not in memory');
  }
}

/** The old events that handlers have needed. A transaction cannot wait for them, so it runs again after their load. */
export class OldStreams {
  readonly #events: OldEvents | undefined;
  readonly #signal: Abort;
  readonly #loaded = new Set<string>();
  #mustRelease = false;

  constructor(parts: EventParts, signal: Abort = new Cancellation()) {
    this.#events = oldEventsOf(parts);
    this.#signal = signal;
  }

  /** @throws `MissingStreams`, even if the handler has caught the error of its read */
  provide(tx: object, handle: () => unknown): unknown {
    if (this.#events === undefined) return handle();
    const missing = new Set<string>();
    this.#events.provide(tx, missing);
    try {
      const value = handle();
      if (missing.size === 0) return value;
    } catch (error) {
      if (missing.size === 0) throw error;
    }
    throw new MissingStreams(missing);
  }

  async load({ streams }: MissingStreams): Promise<void> {
    for (const stream of streams) {
      // A second load pins the fork's new batches until the release.
      this.#mustRelease ||= this.#loaded.has(stream);
      this.#loaded.add(stream);
      await this.#events!.load(stream, this.#signal, (bytes) => (this.#mustRelease ||= bytes > BYTES_MAX));
    }
  }

  /** To be called between commands. */
  trim(): void {
    if (this.#mustRelease) this.release();
  }

  release(): void {
    this.#events?.release();
    this.#loaded.clear();
    this.#mustRelease = false;
  }
}
