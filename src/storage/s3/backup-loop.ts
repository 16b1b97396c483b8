import { Cancellation } from '../../platform/async/abort.js';
import { detached } from '../../platform/async/async-context.js';
import { SerialQueue } from '../../platform/async/serial-queue.js';
import { MemoirError } from '../../platform/errors.js';
import { platform } from '../../platform/platform.js';
import { toMemoirError } from '../file/files/file-errors.js';
import type { Host } from '../file/host/host.js';
import type { BackupRound } from './backup-writer.js';
import { retryFor } from './retries.js';

/** The state of a running backup. */
export interface BackupStatus {
  /**
   * `starting`: no round has ended yet. `empty`: the folder has no batches. `running`: the last round has succeeded.
   * `retrying`: it has failed. `stopped`: the backup has ended with everything uploaded. `failed`: it has ended with
   * `error`.
   */
  readonly state: 'starting' | 'empty' | 'running' | 'retrying' | 'stopped' | 'failed';
  /** The newest offset that is known to be in the bucket; 0 before the first upload. */
  readonly head: number;
  /** The time since the backup was last up to date, or else since its start, in ms. Newer writes are at risk. */
  readonly ageMs: number;
  /** The number of rounds that have failed. */
  readonly failures: number;
  /** Why it is retrying, or has failed. */
  readonly error: MemoirError | undefined;
}

/** A backup that uploads in the background. `metrics` accepts it. */
export interface ContinuousBackup {
  readonly url: string;
  status(): BackupStatus;
  /** Runs a round now. Resolves when all earlier writes are in the bucket, and rejects if that round fails. */
  flush(): Promise<void>;
}

export interface LoopSettings {
  readonly host: Host;
  readonly everyMs: number;
  readonly lastRoundMs: number;
  /** Runs one round of the backup. Returns undefined if the folder has no batches. */
  readonly round: () => Promise<BackupRound | undefined>;
  readonly isRetried: (error: unknown) => boolean;
  /** Called with each failure that will be retried, unless the previous round failed with the same message. */
  readonly onError: (error: MemoirError) => void;
  /** Called once, if the loop ends before `stop`. */
  readonly onEnd: (error: MemoirError) => void;
}

/** Runs the rounds of a backup, one at a time. */
export class BackupLoop {
  readonly #settings: LoopSettings;
  readonly #rounds = new SerialQueue();
  readonly #ending = new Cancellation();
  #state: BackupStatus['state'] = 'starting';
  #head = 0;
  #upToDateAt = platform.elapsed();
  #failures = 0;
  #error: MemoirError | undefined;

  constructor(settings: LoopSettings) {
    this.#settings = settings;
  }

  /** @param head the newest offset that is known to be in the bucket */
  start(head = 0): void {
    this.#head = head;
    void detached(async () => {
      while (!this.#ending.aborted) {
        const nextAt = platform.elapsed() + this.#settings.everyMs;
        // The round has reported its failure.
        await this.flush().catch(() => undefined);
        await platform.wait(Math.max(0, nextAt - platform.elapsed()), this.#ending);
      }
    });
  }

  status(): BackupStatus {
    const ageMs = platform.elapsed() - this.#upToDateAt;
    return { state: this.#state, head: this.#head, ageMs, failures: this.#failures, error: this.#error };
  }

  /** Runs a round that begins after this call. */
  flush(): Promise<void> {
    return this.#rounds.run(() => this.#runRound());
  }

  /** Runs the last round. No round is running once it has settled. */
  async stop(): Promise<void> {
    const { host, lastRoundMs } = this.#settings;
    this.#ending.abort();
    try {
      await retryFor(host, lastRoundMs, this.flush.bind(this), () => !this.#hasFailed());
      this.#state = 'stopped';
    } catch (error) {
      this.#state = 'failed';
      throw error;
    }
  }

  /** Ends the loop without another round. */
  fail(error: MemoirError): void {
    if (this.#hasFailed() || this.#state === 'stopped') return;
    this.#state = 'failed';
    this.#error = error;
    if (this.#ending.aborted) return;
    this.#ending.abort();
    this.#settings.onEnd(error);
  }

  async #runRound(): Promise<void> {
    if (this.#hasFailed()) throw this.#error!;
    if (this.#state === 'stopped') throw new MemoirError('StoreClosed', 'the backup has stopped');
    const startedAt = platform.elapsed();
    const round = await this.#settings.round().catch((error: unknown) => {
      if (!this.#hasFailed()) this.#onFailure(toMemoirError(error, 'the backup has failed'));
      throw this.#error!;
    });
    if (this.#hasFailed()) throw this.#error!;
    this.#state = round === undefined ? 'empty' : 'running';
    this.#error = undefined;
    if (round === undefined) return;
    this.#head = round.head;
    this.#upToDateAt = startedAt;
  }

  #onFailure(error: MemoirError): void {
    const previous = this.#error;
    this.#failures++;
    // Retry after the first `Damaged` error: a folder that is being deleted looks damaged for a moment.
    const isFirstDamage = error.code === 'Damaged' && previous?.code !== 'Damaged';
    if (!isFirstDamage && !this.#settings.isRetried(error)) return this.fail(error);
    this.#state = 'retrying';
    this.#error = error;
    if (error.message !== previous?.message) this.#settings.onError(error);
  }

  /** A method, so that TypeScript does not narrow `#state`, which can change during any `await`. */
  #hasFailed(): boolean {
    return this.#state === 'failed';
  }
}
