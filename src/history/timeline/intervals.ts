import { MemoirError, show } from '../../platform/errors.js';
import { DAY_MS, fromLocalTime, type TimeZone } from './time-zone.js';

/** The length of each unit, in milliseconds or in months. */
const UNITS: Readonly<Record<string, Interval>> = {
  ms: { ms: 1 },
  s: { ms: 1000 },
  m: { ms: 60_000 },
  h: { ms: 3_600_000 },
  d: { ms: DAY_MS, isCalendar: true },
  w: { ms: 7 * DAY_MS, isCalendar: true },
  mo: { months: 1 },
  y: { months: 12 },
};

/** 1970-01-05. Weeks begin on Mondays, as in ISO 8601. */
const FIRST_MONDAY = 4 * DAY_MS;

/** Months and calendar days follow the local clock. Other intervals are elapsed time. */
export type Interval = { readonly ms: number; readonly isCalendar?: true } | { readonly months: number };

/** Checks the option `every`. @throws `OptionInvalid` */
export function parseInterval(every: unknown): Interval {
  const [, digits, name = 'ms'] = typeof every === 'string' ? (/^(\d+)([a-z]+)$/.exec(every) ?? []) : [];
  const count = typeof every === 'number' ? every : Number(digits);
  const unit = Object.hasOwn(UNITS, name) ? UNITS[name] : undefined;
  if (unit !== undefined && Number.isSafeInteger(count) && count > 0)
    return 'ms' in unit ? { ...unit, ms: count * unit.ms } : { months: count * unit.months };
  const expected = `a whole number of ms, or one with a unit, such as '1d' (${Object.keys(UNITS).join(', ')})`;
  throw new MemoirError('OptionInvalid', `every must be ${expected}, got ${show(every)}`, { path: 'every' });
}

/**
 * The times of the points of a timeline, ascending.
 *
 * @param isAligned true to begin when the next interval begins in the zone, and not at `start`
 */
export function* pointTimes(start: number, isAligned: boolean, interval: Interval, zone: TimeZone): Generator<number> {
  // If the clocks skip midnight exactly at the start, that day still begins there.
  const offset = isAligned ? Math.min(zone(start - 1), zone(start)) : zone(start);
  const origin = isAligned ? nextBoundary(start + offset, interval) : start + offset;
  const isCalendar = 'months' in interval || interval.isCalendar === true;
  let last = start - 1;
  for (let count = 0; ; count++) {
    const local = addIntervals(origin, interval, count);
    const time = isCalendar && (isAligned || count > 0) ? fromLocalTime(local, zone) : local - offset;
    // A zone can skip a whole day.
    if (time <= last) continue;
    last = time;
    yield time;
  }
}

/** The first local time from the given one on at which an interval begins, such as midnight for days. */
export function nextBoundary(time: number, interval: Interval): number {
  if ('ms' in interval) {
    const origin = interval.ms % (7 * DAY_MS) === 0 ? FIRST_MONDAY : 0;
    return origin + Math.ceil((time - origin) / interval.ms) * interval.ms;
  }
  const before = new Date(time - 1);
  const months = 12 * (before.getUTCFullYear() - 1970) + before.getUTCMonth() + 1;
  return Date.UTC(1970, Math.ceil(months / interval.months) * interval.months);
}

/** Adds `count` intervals to a local time. The day is clamped to the last day of the month. */
export function addIntervals(time: number, interval: Interval, count: number): number {
  if ('ms' in interval) return time + count * interval.ms;
  const date = new Date(time);
  const month = date.getUTCMonth() + count * interval.months;
  const lastDay = new Date(Date.UTC(date.getUTCFullYear(), month + 1, 0)).getUTCDate();
  return date.setUTCMonth(month, Math.min(date.getUTCDate(), lastDay));
}
