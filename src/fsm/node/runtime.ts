import { Cancellation, nodeVersion, onAbort, platform, startTimer, type Abort } from '../../core/facade.js';
import { checkCallLimits, TIMEOUT_MS } from '../../commands/own-calls.js';
import type { RequestOptions } from './node-types.js';

/** The hidden option of `openNode` that lets a simulation replace the `Runtime`. */
export const RUNTIME = Symbol.for('memoir.nodeRuntime');

/** The clocks, timers and randomness of a node. */
export interface Runtime {
  /** Milliseconds since 1970. */
  readonly clock: () => number;
  /** Monotonic time, in ms. */
  readonly elapsed: () => number;
  /** Returns a function that cancels the call. */
  readonly after: (ms: number, act: () => void) => () => void;
  /** 32 random hexadecimal digits. */
  readonly randomId: () => string;
  /** Undefined in a simulation, and outside Node. */
  readonly nodeVersion?: string | undefined;
}

export const REAL_RUNTIME: Runtime = {
  clock: () => platform.clock(),
  elapsed: () => platform.elapsed(),
  after: startTimer,
  randomId: () => platform.lineage(),
  nodeVersion: nodeVersion(),
};

/**
 * A runtime whose timers cannot outlive a signal. When it aborts, pending timers fire early, so that the calls that
 * wait for them can end. Later timers never start.
 */
export function runtimeUntil(ended: Abort, runtime: Runtime): Runtime {
  const after: Runtime['after'] = (ms, act) => {
    if (ended.aborted) return () => undefined;
    const fire = (): void => {
      cancel();
      act();
    };
    const stops = [runtime.after(ms, fire), onAbort(ended, fire)];
    const cancel = (): void => {
      for (const stop of stops) stop();
    };
    return cancel;
  };
  return { ...runtime, after };
}

/** The default time limit of calls that read or write the whole state, in ms. */
export const LONG_TIMEOUT_MS = 60_000;

/** Aborts when a call times out, or when its caller aborts it. */
export class Deadline extends Cancellation implements Disposable {
  readonly #stops: readonly (() => void)[];
  #users = 1;

  constructor(runtime: Runtime, { timeoutMs = TIMEOUT_MS, signal }: RequestOptions = {}) {
    super();
    checkCallLimits(timeoutMs, signal);
    this.#stops = [runtime.after(timeoutMs, () => this.abort()), onAbort(signal, () => this.abort())];
  }

  /** Shares the deadline with another call, which must also dispose it. Returns false if the deadline has ended. */
  share(): boolean {
    if (this.aborted || this.#users === 0) return false;
    this.#users++;
    return true;
  }

  [Symbol.dispose](): void {
    if (--this.#users === 0) for (const stop of this.#stops) stop();
  }
}

/** Gives one deadline, and so one timer, to calls of the same millisecond with the same timeout and no signal. */
export class Deadlines {
  readonly #runtime: Runtime;
  #last: { readonly deadline: Deadline; readonly at: number; readonly timeoutMs: number | undefined } | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  start(options: RequestOptions): Deadline {
    const { timeoutMs, signal } = options;
    const runtime = this.#runtime;
    if (signal !== undefined) return new Deadline(runtime, options);
    const at = Math.floor(this.#runtime.elapsed());
    const last = this.#last;
    if (last?.at === at && last.timeoutMs === timeoutMs && last.deadline.share()) return last.deadline;
    this.#last = { deadline: new Deadline(runtime, options), at, timeoutMs };
    return this.#last.deadline;
  }
}

/** A condition variable. */
export class Wakeup {
  readonly #runtime: Runtime;
  readonly #waiting = new Set<() => void>();
  #notifications = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  notify(): void {
    this.#notifications++;
    for (const wake of this.#waiting) wake();
  }

  /** Returns a `next` that does not miss a notification between now and its call. */
  fromNow(): Wakeup['next'] {
    const seen = this.#notifications;
    return (signal, ms) => (seen === this.#notifications ? this.next(signal, ms) : Promise.resolve());
  }

  /** Resolves at the next `notify`, when the signal aborts, or after `ms`. */
  next(signal: Abort | undefined, ms = Infinity): Promise<void> {
    return new Promise((resolve) => {
      if (signal?.aborted === true) return resolve();
      const wake = (): void => {
        this.#waiting.delete(wake);
        for (const stop of stops) stop();
        resolve();
      };
      const stops = ms === Infinity ? [onAbort(signal, wake)] : [onAbort(signal, wake), this.#runtime.after(ms, wake)];
      this.#waiting.add(wake);
    });
  }
}

/** Resolves after `ms`, or when the signal aborts. */
export function sleep(runtime: Runtime, ms: number, signal: Abort | undefined): Promise<void> {
  return new Wakeup(runtime).next(signal, ms);
}
