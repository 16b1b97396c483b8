import type { ConsumerPosition, PositionStore } from '../../log/byte-log.js';
import { Cancellation } from '../../platform/async/abort.js';
import { platform } from '../../platform/platform.js';
import { SerialQueue } from '../../platform/async/serial-queue.js';

/** The longest delay before a changed position is written, in ms. */
const SAVE_MS = 1000;

/** Writes the positions of consumers after they have changed, one write at a time. */
export class PositionSaver {
  readonly #storage: PositionStore;
  readonly #positions: () => readonly ConsumerPosition[];
  readonly #onError: (error: unknown) => void;
  readonly #writes = new SerialQueue();
  readonly #closing = new Cancellation();
  readonly #isSync: boolean;
  #isChanged = false;
  #isScheduled = false;
  /** What the next append to the log must wait for. It does not reject. */
  barrier: Promise<void> | undefined;

  /** @param isSync true if commits are synchronous. All saves then are too, so an older one cannot finish last. */
  constructor(
    storage: PositionStore,
    positions: () => readonly ConsumerPosition[],
    onError: (error: unknown) => void,
    isSync: boolean,
  ) {
    this.#isSync = isSync && storage.saveSync !== undefined;
    this.#storage = storage;
    this.#positions = positions;
    this.#onError = onError;
  }

  /** Saves within `SAVE_MS`, together with any other changes until then. */
  saveLater(): void {
    this.#isChanged = true;
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    void this.#saveAfterDelay().catch(this.#onError);
  }

  /** Starts a save without delay. */
  saveSoon(): void {
    void this.save().catch(this.#onError);
  }

  /** Saves the positions before the log gets another batch. A failure is reported, and does not block commits. */
  saveBeforeCommits(): void {
    if (this.#isSync) {
      try {
        return this.#storage.saveSync!(this.#positions());
      } catch {
        // Retry with the asynchronous save below, which reports its error.
      }
    }
    const barrier = this.save()
      .catch(this.#onError)
      .finally(() => {
        if (this.barrier === barrier) this.barrier = undefined;
      });
    this.barrier = barrier;
  }

  /** Resolves when a change is written. */
  async save(): Promise<void> {
    this.#isChanged = true;
    await this.#write();
  }

  /** Saves any remaining changes. Positions must not change afterwards. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#write();
  }

  async #saveAfterDelay(): Promise<void> {
    await platform.wait(SAVE_MS, this.#closing);
    this.#isScheduled = false;
    if (!this.#closing.aborted) await this.#write();
  }

  async #write(): Promise<void> {
    await this.#writes.run(async () => {
      if (!this.#isChanged) return;
      this.#isChanged = false;
      try {
        if (this.#isSync) this.#storage.saveSync!(this.#positions());
        else await this.#storage.save(this.#positions());
      } catch (error) {
        this.#isChanged = true;
        throw error;
      }
    });
  }
}
