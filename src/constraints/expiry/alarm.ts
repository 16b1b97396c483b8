import type { Listener } from '../../log/memory/feed.js';
import { platform } from '../../platform/platform.js';
import { isThenable } from '../../platform/async/promises.js';
import { backoffMs } from '../../platform/scheduling/backoff.js';
import { seededRandom } from '../../txn/seeded-random.js';
import type { StoreWriter } from '../../core/store-writer.js';
import type { StoreParts } from '../../core/store-parts.js';

/** Scheduled writes of a store, such as expiring rows or firing timers. */
export interface DueWork {
  /** The pause after an attempt that has failed or written nothing, in ms. It doubles with each failure in a row. */
  readonly retryMs: number;
  /** When the next write is due, in ms since 1970; Infinity if there is none. */
  next(): number;
  /** The time up to which work is due for a transaction at `at`. Earlier than `at` after a clock jump. */
  timeFor(at: number): number;
  /** Commits a portion of what is due at a time. Returns a promise if the log is outside the process. */
  runDue(time: number): unknown;
}

/**
 * The longest interval between clock checks, in ms. The clock can be adjusted, and timers pause while a machine is
 * suspended. `setTimeout` could not wait longer than 2^31 ms anyway.
 */
const CHECK_MS = 60_000;

/** How often a store that accepts no writes at present is checked again, in ms. */
const WRITABLE_MS = 1000;

/** The maximum jitter for processes that share a log, in ms, so that usually only one of them does the work. */
const SPREAD_MS = 200;

/** Runs work as soon as it is due, with one timer of the platform. */
export class Alarm implements Listener {
  readonly #parts: StoreParts;
  readonly #work: DueWork;
  readonly #writer: StoreWriter;
  readonly #spreadMs: number;
  /** When the timer was set, and when it ends, by the clock of the store. */
  #setAt = 0;
  #end = Infinity;
  #cancel = (): void => {};
  /** How often in succession the clock had not advanced when the timer ended. */
  #standstills = 0;
  #failures = 0;
  #isRunning = false;
  #isClosed = false;
  #awaitsWritable = false;
  /** Due work is paused until this time, by the store's clock. */
  #resumeAt = -Infinity;

  constructor(parts: StoreParts, writer: StoreWriter, work: DueWork) {
    this.#work = work;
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

  /** Ends a pause, after a jump of the clock was confirmed. */
  resume(): void {
    this.#resumeAt = -Infinity;
    this.#schedule();
  }

  /** @param latest when to look again even if nothing is due */
  #schedule(latest = Infinity): void {
    const { committer, settings } = this.#parts;
    const next = Math.min(this.#work.next(), latest);
    if (next === Infinity || this.#isRunning || this.#isClosed) return;
    const now = settings.clock();
    // The time of a transaction can be ahead of the clock, if that was set back.
    const end = Math.max(next <= committer.lastAt ? now : next, this.#resumeAt);
    // Reschedule if the store's clock has reached the due time before the platform's timer has fired.
    const isOvertaken = end <= now && this.#end > this.#setAt;
    if (end >= this.#end && !isOvertaken) return;
    this.#cancel();
    this.#setAt = now;
    this.#end = end;
    const ms = Math.max(0, end - now) + this.#spreadMs;
    this.#cancel = platform.after(Math.min(ms, CHECK_MS), this, (alarm) => void alarm.#run());
  }

  /** It uses no timer, so that a test with fake timers need not advance them again. */
  async #runWhenWritable(): Promise<void> {
    if (this.#writer.whenWritable === undefined) return;
    this.#awaitsWritable = true;
    const [{ status }] = await Promise.allSettled([this.#writer.whenWritable()]);
    if (status === 'rejected') return;
    this.#awaitsWritable = false;
    if (this.#isRunning || this.#isClosed || !this.#isWritable()) return;
    this.#cancel();
    void this.#run();
  }

  async #run(): Promise<void> {
    try {
      await this.#runDue();
    } catch (error) {
      // The clock has failed. The next batch sets the timer again.
      this.#isRunning = false;
      this.#parts.settings.onError(error);
    }
  }

  /** Commits a portion of what is due. The event loop has a turn before the next one. */
  async #runDue(): Promise<void> {
    const { committer, transactions, settings } = this.#parts;
    this.#end = Infinity;
    const work = this.#work;
    const now = transactions.now();
    const time = work.timeFor(now);
    this.#isRunning = true;
    const { head } = committer;
    let pauseMs = 0;
    if (!this.#isWritable()) {
      pauseMs = WRITABLE_MS;
      if (!this.#awaitsWritable) void this.#runWhenWritable();
    } else if (work.next() <= now) {
      try {
        const committed = work.runDue(time);
        // A test that advances fake timers synchronously needs the next timer to be set at once.
        if (isThenable(committed)) await committed;
        if (committer.head === head) pauseMs = this.#pauseWithoutProgress(time);
        this.#failures = 0;
      } catch (error) {
        pauseMs = backoffMs({ firstMs: work.retryMs, maxMs: CHECK_MS }, this.#failures++);
        // Failures of the log are reported elsewhere.
        if (this.#isWritable()) settings.onError(error);
      }
    } else if (settings.clock() === this.#setAt) {
      // Back off, to avoid busy polling of a simulated clock that stands still. Timers can also fire slightly early.
      pauseMs = backoffMs({ firstMs: 1, maxMs: CHECK_MS }, this.#standstills++);
    } else {
      this.#standstills = 0;
    }
    this.#resumeAt = pauseMs === 0 ? -Infinity : settings.clock() + pauseMs;
    this.#isRunning = false;
    // Check again soon: a pending batch may have removed due work, and no listener is called if the log refuses it.
    this.#schedule(committer.pending.length > 0 ? now + WRITABLE_MS : Infinity);
  }

  /** The delay after a run that wrote nothing, because of a clock jump or a failure. Both are already reported. */
  #pauseWithoutProgress(time: number): number {
    const { retryMs } = this.#work;
    const dueInMs = Math.ceil(this.#work.next() - time);
    return dueInMs > 0 ? Math.min(dueInMs, retryMs) : retryMs;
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
