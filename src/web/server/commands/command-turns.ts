import { platform } from '../../../core/facade.js';
import { host } from '../host.js';

/** How long the commands of one user run before the event loop gets a turn, in ms. */
const SLICE_MS = 5;

/** After a long check of an invalid input, its user waits this many times as long, but at most `WAIT_MAX_MS`. */
const WAIT_FACTOR = 20;
const WAIT_MAX_MS = 5000;

/** If more users than this are tracked, all their time slices are reset. */
const USERS_MAX = 10_000;

interface Slice {
  usedMs: number;
  pause?: Promise<void>;
}

/**
 * Keeps the commands of one user from blocking the event loop, however many requests they come in. It is not the
 * scheduler: a command starts at once and waits for no reader, and a user pauses only after using up a whole slice.
 */
export class CommandTurns {
  readonly #slices = new Map<string, Slice>();

  /** The pause that a user must wait for, if any. Call again after it: another request may use up the next slice. */
  pauseOf(user: string): Promise<void> | undefined {
    const slice = this.#slices.get(user);
    if (slice === undefined || slice.usedMs < SLICE_MS) return undefined;
    return (slice.pause ??= host.pause().then(() => void this.#slices.delete(user)));
  }

  /** Throttles a user whose invalid input took long to validate, since validation blocks the event loop. */
  delayAfterInvalid(user: string, ms: number, closed: AbortSignal): void {
    if (ms < 4 * SLICE_MS) return;
    const waiting = platform.wait(Math.min(WAIT_FACTOR * ms, WAIT_MAX_MS), closed);
    this.#slices.set(user, { usedMs: ms, pause: waiting.then(() => void this.#slices.delete(user)) });
  }

  /** Runs work, and counts its time for a user. */
  spend<A>(user: string, work: () => A): A {
    const start = platform.elapsed();
    try {
      return work();
    } finally {
      if (this.#slices.size > USERS_MAX) this.#slices.clear();
      const slice = this.#slices.get(user) ?? { usedMs: 0 };
      slice.usedMs += platform.elapsed() - start;
      this.#slices.set(user, slice);
    }
  }
}
