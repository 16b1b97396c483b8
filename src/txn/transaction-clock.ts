import type { Meta } from '../log/batch.js';
import { MemoirError, show } from '../platform/errors.js';
import type { Committer } from './commit/committer.js';

/** The properties of `meta` that mark the batches which a store makes by itself. */
const OWN_BATCHES = ['timer', 'parkedTimer', 'effect', 'upgrade', 'projection', 'environment'];

interface ClockParts {
  readonly clock: () => number;
  readonly committer: Committer;
}

/**
 * Assigns commit times. Log times never decrease: a clock reading before the last batch is raised to that batch's time,
 * whereas such a time given by the caller is refused.
 */
export class TransactionClock {
  /** What the clock has returned last, in ms. */
  lastReading = -Infinity;
  readonly #parts: ClockParts;
  #latestTime = Infinity;

  constructor(parts: ClockParts) {
    this.#parts = parts;
  }

  /** Checks the option `at` against the last batch, which may be pending, and returns it in ms. */
  checked(at: unknown): number | undefined {
    const time = givenTime(at);
    if (time !== undefined) checkOrder(time, this.#readClock(), this.#parts.committer);
    return time;
  }

  /** The time of a transaction that begins now. */
  now(): number {
    const now = this.#readClock();
    const time = Math.max(Math.min(now, this.#latestTime), this.#parts.committer.lastAt);
    return time === -Infinity ? now : time;
  }

  #readClock(): number {
    const now = Math.trunc(this.#parts.clock());
    if (!Number.isSafeInteger(now))
      throw new MemoirError('OptionInvalid', `clock must return milliseconds since 1970, got ${now}`);
    return (this.lastReading = now);
  }

  /** From now on, a batch without a given time gets the time of the batch before it. */
  stop(): void {
    this.#latestTime = -Infinity;
  }

  /** Runs work whose transactions get an earlier time than that of the clock, if `timeFor` returns one. */
  datedBy<A>(clock: { timeFor(now: number): number }, work: () => A): A {
    const now = this.now();
    const time = clock.timeFor(now);
    return this.datedAt(time < now ? Math.floor(time) : undefined, work);
  }

  /** Runs work whose transactions get this time, or that of the last batch if it is later. */
  datedAt<A>(time: number | undefined, work: () => A): A {
    const outer = this.#latestTime;
    this.#latestTime = time ?? outer;
    try {
      return work();
    } finally {
      this.#latestTime = outer;
    }
  }
}

/** In ms since 1970; undefined if none is given. @throws `OptionInvalid` */
export function givenTime(at: unknown): number | undefined {
  if (at === undefined) return undefined;
  const time = at instanceof Date ? at.getTime() : at;
  if (typeof time === 'number' && time >= 0 && time < Infinity) return Math.trunc(time);
  throw new MemoirError('OptionInvalid', `at must be a Date or ms, from 1970 on, got ${show(at)}`, { path: 'at' });
}

/** @throws `OptionInvalid` unless the time is between that of the last batch and `now` */
function checkOrder(time: number, now: number, committer: Committer): void {
  const { head, lastAt } = committer;
  if (time >= lastAt && time <= Math.max(now, lastAt)) return;
  const last = head === 0 ? 'The log has no batch yet' : `The last batch, ${head}, is dated ${showTime(lastAt)}`;
  const problem =
    time < lastAt
      ? `is before the last batch. ${last}. ${adviceFor(committer.find(head)?.meta)}`
      : `is in the future: the clock reads ${showTime(now)}. ${last}. Correct the time`;
  const fields = { reason: 'TimeOutOfOrder', path: 'at', offset: head, requested: time } as const;
  throw new MemoirError('OptionInvalid', `at ${showTime(time)} ${problem}`, fields);
}

function adviceFor(meta: Meta = {}): string {
  const kind = OWN_BATCHES.find((name) => name in meta);
  const again = 'import into a new log, and open it only with `importing: true` until you are done';
  return kind === undefined
    ? `Sort all that you import by time. If that batch is not imported, or has deleted expired rows, ${again}`
    : `The store has made it by itself, see its meta.${kind}: ${again}`;
}

function showTime(time: number): string {
  return show(new Date(time));
}
