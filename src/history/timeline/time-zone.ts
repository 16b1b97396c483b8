// This file uses Intl, because builds of Node 26 with the system's ICU, such as those of Homebrew and conda-forge,
// have no Temporal (https://github.com/nodejs/node/issues/62676).

import { MemoirError, show } from '../../platform/errors.js';

/** The length of a day in UTC. */
export const DAY_MS = 86_400_000;

/** Returns how far the clocks of a zone are ahead of UTC at a time, in ms. */
export type TimeZone = (time: number) => number;

/** Checks the option `timeZone`. @throws `OptionInvalid` */
export function parseTimeZone(name: unknown): TimeZone {
  if (name === undefined) return () => 0;
  const format = typeof name === 'string' ? offsetFormat(name) : undefined;
  if (format === undefined) {
    const message = `timeZone must be the name of a time zone, such as 'Europe/Berlin', got ${show(name)}`;
    throw new MemoirError('OptionInvalid', message, { path: 'timeZone' });
  }
  return (time) => {
    // Intl throws for a time beyond the range of Dates.
    if (Number.isNaN(new Date(time).getTime())) return 0;
    // The "long localized GMT format" of Unicode TS 35: GMT, GMT+05:45 or GMT-00:44:30.
    const [, sign, hours = 0, minutes = 0, seconds = 0] =
      /GMT(.)(\d+):(\d+)(?::(\d+))?/.exec(format.format(time)) ?? [];
    return (sign === '+' ? 1000 : -1000) * (3600 * Number(hours) + 60 * Number(minutes) + Number(seconds));
  };
}

function offsetFormat(timeZone: string): Intl.DateTimeFormat | undefined {
  try {
    return new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  } catch {
    return undefined;
  }
}

/**
 * Converts a local time to UTC. As in RFC 5545, section 3.3.5, a time that is repeated or skipped uses the UTC offset
 * from before the clocks changed.
 */
export function fromLocalTime(local: number, zone: TimeZone): number {
  const candidates = [local - zone(local - DAY_MS), local - zone(local + DAY_MS)];
  return candidates.find((time) => time + zone(time) === local) ?? candidates[0]!;
}
