import { detached } from '../../platform/async/async-context.js';
import { platform } from '../../platform/platform.js';
import type { Pacer } from '../../platform/scheduling/pacer.js';

/** The length of a time slice, in ms. */
const SLICE_MS = 4;

/** The pause after a slice, as a multiple of its length. The scrub then takes a tenth of the time. */
const PAUSE_PER_SLICE = 9;

/** The pause after which a suspended scrub looks whether it may go on, in ms. */
const SUSPENDED_MS = 50;

export interface ScrubTask {
  /** True while an opening or a takeover waits for the task, which then runs at full speed. */
  readonly isAwaited: boolean;
  /** Compares one projection, and has it repaired. It never rejects. */
  runNext(): Promise<void>;
}

/** Runs the scrubs of one store, or of all tenants, one at a time, and paces them. */
export class ScrubQueue implements Pacer {
  readonly isSync = false;
  readonly #waiting = new Set<ScrubTask>();
  #current: ScrubTask | undefined;
  #isRunning = false;
  /** The time of the present slice without its waits for I/O, which let other work run, in ms. */
  #busyMs = 0;
  #measuredAt = 0;
  #endPause: (() => void) | undefined;
  #suspensions = 0;
  /** True if the running task must not wait any longer. */
  #isRemoved = false;

  add(task: ScrubTask): void {
    this.#waiting.add(task);
    if (!this.#isRunning) void detached(() => this.#run());
  }

  /** Also ends the pause of a running task, so that it drops its rows now. */
  remove(task: ScrubTask): void {
    this.#waiting.delete(task);
    this.#isRemoved ||= task === this.#current;
    if (task === this.#current || (this.#current === undefined && this.#waiting.size === 0)) this.#endPause?.();
  }

  /** Call after each wait. */
  resume(): void {
    this.#measuredAt = platform.elapsed();
  }

  isDue(): boolean {
    this.#measure();
    return this.#busyMs >= SLICE_MS;
  }

  /** Makes background work wait until the returned function is called, for work that a caller awaits. */
  suspend(): () => void {
    this.#suspensions++;
    return () => void this.#suspensions--;
  }

  async pause(): Promise<void> {
    const ms = PAUSE_PER_SLICE * this.#busyMs;
    this.#busyMs = 0;
    await this.#wait(ms);
    while (this.#suspensions > 0 && this.#current?.isAwaited === false && !this.#isRemoved)
      await this.#wait(SUSPENDED_MS);
  }

  #wait(ms: number): Promise<void> {
    const [next] = this.#waiting;
    if ((this.#current ?? next)?.isAwaited === true) return platform.pause();
    return new Promise((resolve) => {
      // This timer keeps neither the process nor an abandoned store alive.
      const cancel = platform.after(ms, this, ScrubQueue.#wake);
      this.#endPause = () => {
        this.#endPause = undefined;
        cancel();
        resolve();
      };
    });
  }

  /** Static, since a closure would keep the queue in memory. */
  static #wake(this: void, queue: ScrubQueue): void {
    queue.#endPause?.();
  }

  #measure(): void {
    const now = platform.elapsed();
    this.#busyMs += now - this.#measuredAt;
    this.#measuredAt = now;
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#waiting.size > 0) {
      await this.pause();
      [this.#current] = this.#waiting;
      if (this.#current === undefined) break;
      this.#waiting.delete(this.#current);
      this.#isRemoved = false;
      this.resume();
      await this.#current.runNext();
      this.#measure();
      this.#current = undefined;
    }
    this.#isRunning = false;
  }
}
