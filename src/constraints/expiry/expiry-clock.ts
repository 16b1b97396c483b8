import { MemoirError } from '../../platform/errors.js';

const MINUTE_MS = 60_000;

export interface ExpiryClockParts {
  /** The clock that dates transactions. */
  readonly clock: () => number;
  /** As in `Platform`. */
  readonly steadyClock: () => number;
  /** How far a transaction may be dated ahead of the steady clock, in ms. */
  readonly clockJumpMax: number;
  readonly onError: (error: unknown) => void;
}

/**
 * Decides the time up to which rows expire, or timers fire. A clock set to a wrong date would trigger both far too
 * early, so a forward jump is ignored until it has been confirmed.
 */
export class ExpiryClock {
  readonly #parts: ExpiryClockParts;
  readonly #consequence: string;
  /** How far the clock has been ahead of the steady one, in ms, without a jump. */
  #lead = 0;
  #hasJumped = false;
  /** The date of the log when it was last reported to be ahead of the clock. */
  #reportedDate: number | undefined;

  /** @param consequence says in the report of a clock jump what is suspended, such as 'No rows expire' */
  constructor(parts: ExpiryClockParts, consequence: string) {
    this.#consequence = consequence;
    this.#parts = parts;
    this.follow();
  }

  /** Accepts the clock's current time as correct. Call after a period with nothing to expire, when it was not read. */
  follow(): void {
    const { clock, steadyClock } = this.#parts;
    this.#lead = Math.max(this.#lead, clock() - steadyClock());
  }

  /** The time by which rows expire in a transaction: its own, or that of the steady clock after a jump. */
  timeFor(at: number): number {
    const { clock, clockJumpMax, steadyClock } = this.#parts;
    const steady = steadyClock();
    const expected = steady + this.#lead;
    if (at <= expected) {
      // Test the clock, not `at`: during a jump, the store dates its own transactions by the time before the jump.
      this.#hasJumped &&= Math.trunc(clock()) > expected;
    } else if (!this.#hasJumped) {
      // Accept a small lead. The steady clock stops during system sleep, so short sleeps would add up to a jump.
      if (at <= expected + clockJumpMax) this.#lead = at - steady;
      else {
        this.#hasJumped = true;
        this.#report(at, expected);
      }
    }
    return this.#hasJumped ? Math.min(expected, at) : at;
  }

  /** Accepts a clock jump, but only up to the clock's current time, even if the log has a later timestamp. */
  confirm(at: number): void {
    const { clock, steadyClock } = this.#parts;
    this.#lead = Math.max(0, Math.min(at, clock()) - steadyClock());
    this.#hasJumped = false;
  }

  #report(at: number, expected: number): void {
    const { clock, clockJumpMax, onError } = this.#parts;
    const now = clock();
    if (now > expected + clockJumpMax) return onError(jumpError(Math.min(at, now), expected, this.#consequence));
    if (at === this.#reportedDate) return;
    this.#reportedDate = at;
    onError(logAheadError(at, now, this.#consequence));
  }
}

function jumpError(at: number, expected: number, consequence: string): MemoirError {
  const minutes = Math.floor((at - expected) / MINUTE_MS);
  const message =
    `the clock has jumped ahead by ${minutes} minutes, to ${new Date(at).toISOString()}: it was set, or the machine ` +
    `was suspended. ${consequence} because of that until you call store.confirmClock(). If the date is wrong, ` +
    'correct the clock instead, and if batches have that date, close the store and call repair({ latest })';
  return new MemoirError('ClockJumped', message, { reason: 'ClockJumped', path: 'clock' });
}

function logAheadError(at: number, now: number, consequence: string): MemoirError {
  const minutes = Math.round((at - now) / MINUTE_MS);
  const message =
    `the log is dated ${new Date(at).toISOString()}, ${minutes} minutes ahead of the clock. ${consequence} early ` +
    `because of that, but tx.at keeps that date, so a deadline computed from tx.at is ${minutes} minutes late. If ` +
    'the clock is right, compute times from the clock, or close the store and correct its files with ' +
    'repair({ latest })';
  return new MemoirError('ClockJumped', message, { reason: 'ClockJumped', path: 'clock' });
}
