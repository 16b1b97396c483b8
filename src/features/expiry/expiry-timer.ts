import type { Listener } from '../../log/memory/feed.js';
import { platform } from '../../platform/platform.js';
import { isThenable } from '../../platform/promises.js';
import { seededRandom } from '../../txn/seeded-random.js';
import type { StoreWriter } from '../../store/store-writer.js';
import type { ExpiryParts } from './expiry-feature.js';

/**
 * The longest time between two looks at the clock, in ms: it can be set, and timers stand still while a machine is
 * suspended. `setTimeout` could not wait longer than 2^31 ms anyway.
 */
const CHECK_MS = 60_000;

/** How often a store that accepts no writes at present is checked again, in ms. */
const WRITABLE_MS = 1000;

/** Processes that write to one log wait up to this time, in ms, so that usually only one of them deletes the rows. */
const SPREAD_MS = 200;

/** Deletes rows as soon as they expire, while no transaction does. */
export class ExpiryTimer implements Listener {
  readonly #parts: ExpiryParts;
  readonly #writer: StoreWriter;
  readonly #spreadMs: number;
  /** When the timer was set, and when it ends, by the clock of the store. */
  #setAt = 0;
  #end = Infinity;
  #cancel = (): void => {};
  /** How often in succession the clock had not advanced when the timer ended. */
  #standstills = 0;
  #isRunning = false;
  #isClosed = false;
  /** Until then, by the same clock, rows that have expired remain. */
  #resumeAt = -Infinity;

  constructor(parts: ExpiryParts, writer: StoreWriter) {
    this.#parts = parts;
    this.#writer = writer;
    this.#spreadMs = writer.checkSequences === undefined ? 0 : SPREAD_MS * seededRandom(platform.lineage())();
    parts.feed.add(this);
    this.#schedule();
  }

  deliver(): void {
    this.#schedule();
  }

  reset(): void {
    this.#schedule();
  }

  end(): void {
    this.#isClosed = true;
    this.#cancel();
  }

  /** Lets rows expire by the present time, after the clock has jumped to it. */
  confirmClock(): void {
    const { transactions, expirer } = this.#parts;
    expirer.confirmClock(transactions.now());
    this.#resumeAt = -Infinity;
    this.#schedule();
  }

  #schedule(): void {
    const { expirer, committer, settings } = this.#parts;
    const next = expirer.next();
    if (next === Infinity || this.#isRunning || this.#isClosed) return;
    const now = settings.clock();
    // The time of a transaction can be ahead of the clock, if that was set back.
    const end = Math.max(next <= committer.lastAt ? now : next, this.#resumeAt);
    if (end >= this.#end) return;
    this.#cancel();
    this.#setAt = now;
    this.#end = end;
    const ms = Math.max(0, end - now) + this.#spreadMs;
    this.#cancel = platform.after(Math.min(ms, CHECK_MS), this, (timer) => void timer.#run());
  }

  async #run(): Promise<void> {
    try {
      await this.#deleteDue();
    } catch (error) {
      // The clock has failed. The next batch sets the timer again.
      this.#isRunning = false;
      this.#parts.settings.onError(error);
    }
  }

  /** Deletes what is due, in one batch. If that is not all, the event loop has a turn before the next one. */
  async #deleteDue(): Promise<void> {
    const { committer, transactions, expirer, settings } = this.#parts;
    this.#end = Infinity;
    expirer.checkClock(transactions.now());
    this.#isRunning = true;
    const { head } = committer;
    let pauseMs = 0;
    if (!this.#isWritable()) {
      pauseMs = WRITABLE_MS;
    } else if (expirer.next() <= transactions.now()) {
      try {
        const committed = this.#writer.commit(() => expirer.deleteDue(0, 1));
        // A test that advances fake timers synchronously needs the next timer to be set at once.
        if (isThenable(committed)) await committed;
        // The clock has jumped, or the rows cannot be deleted, which has been reported.
        if (committer.head === head) pauseMs = CHECK_MS;
      } catch (error) {
        pauseMs = CHECK_MS;
        // Failures of the log are reported elsewhere.
        if (this.#isWritable()) settings.onError(error);
      }
    } else if (settings.clock() === this.#setAt) {
      // A simulated clock may stand still, and would be read all the time. Timers can also end a little too early.
      pauseMs = Math.min(2 ** this.#standstills++, CHECK_MS);
    } else {
      this.#standstills = 0;
    }
    this.#resumeAt = pauseMs === 0 ? -Infinity : settings.clock() + pauseMs;
    this.#isRunning = false;
    this.#schedule();
  }

  #isWritable(): boolean {
    try {
      this.#writer.checkWritable();
      return true;
    } catch {
      return false;
    }
  }
}
