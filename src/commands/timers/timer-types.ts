import type { Meta } from '../../log/batch.js';

/** Options of `schedule`. */
export interface ScheduleOptions {
  /**
   * When the timer is due: a Date, or milliseconds since 1970. A time in the past is due at once. One between 1970 and
   * March 1973 is refused as seconds or a duration, unless the store's clock is that early too. If the key already has
   * a repeating timer with the same `repeat`, that timer keeps its due time instead.
   */
  readonly at: Date | number;
  /** Names the timer, and replaces the one that has this key. Default: a new key. */
  readonly key?: string | undefined;
  /** The event stream that the event is appended to. Refused for a command. */
  readonly stream?: string | undefined;
  /** Plain data for the `meta` of the transaction that fires the timer, for example a `traceparent`. */
  readonly meta?: Meta | undefined;
  /**
   * Repeats the timer: an interval in milliseconds, or the name of a function in the store's `repeats`.
   *
   * An interval is counted from `at`, so delays do not add up. If the timer emits an event for an effect, the next
   * delivery can begin before the previous one has ended; give the timer a `stream` to prevent that.
   *
   * Missed runs fire only once. After a week of downtime, a nightly job fires once. Its `meta.timer.at` is the
   * first time that it missed, so the handler can catch up from there.
   */
  readonly repeat?: number | string | undefined;
}

/** A timer that is waiting or parked. */
export interface Timer {
  readonly key: string;
  /** When it is due, in milliseconds since 1970. */
  readonly at: number;
  /** The type of its event, or the name of its command. */
  readonly type: string;
  /** The data of its event; empty if it runs a command. */
  readonly data: Readonly<Record<string, unknown>>;
  /** The name of its command; absent if it emits an event. */
  readonly command?: string;
  /** The input of its command, in the version in which it was scheduled. */
  readonly input?: unknown;
  readonly stream?: string;
  readonly meta: Meta;
  readonly repeat?: number | string;
  /** When and why it could not fire. Absent while it waits. */
  readonly parked?: { readonly at: number; readonly error: string };
}

/** Options of `listTimers`. */
export interface ListTimersOptions {
  /** True for the parked timers only, false for the waiting ones only. Default: both. */
  readonly parked?: boolean;
  /** The most timers to return. Default: all. */
  readonly limit?: number;
}

/**
 * Returns the next time of a repeating timer, which must be later than `after`, or `null` to end the timer.
 *
 * @param after the time at which the timer fires
 */
export type NextTime = (after: Date, timer: Timer) => Date | number | null;

/** What a call of `fireTimers` has done. */
export interface FiredTimers {
  /** Includes the timers whose command was rejected. */
  readonly fired: number;
  readonly parked: number;
}

/** The timers of a store; see `store.stats()`. */
export interface TimerStats {
  readonly waiting: number;
  readonly parked: number;
  /** When the first waiting timer is due, in milliseconds since 1970. Absent if none waits. */
  readonly nextAt?: number;
  /** How long that timer has been due; 0 if it is not. */
  readonly overdueMs: number;
}

/** The options of a store that concern timers. */
export interface TimerOptions {
  /**
   * Functions that give the next time of a repeating timer, by the names that `schedule` takes as `repeat`. Default:
   * none.
   *
   * With the cron library Croner, write `repeats: { nightly: (after) => cron.nextRun(after) }`, and give the timer
   * `repeat: 'nightly'`.
   */
  readonly repeats?: Readonly<Record<string, NextTime>>;
  /**
   * When this process fires timers. `automatic`: as soon as they are due. `manual`: in `fireTimers`. Default:
   * `automatic`.
   *
   * In a test, give the store a `clock` with a past date and `manual`, advance that clock, and await
   * `store.fireTimers()` and `store.effects.idle()`.
   */
  readonly timers?: 'automatic' | 'manual';
}
