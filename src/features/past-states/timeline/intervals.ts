import { MemoirError, show } from '../../../platform/errors.js';

const DAY_MS = 86_400_000;

/** The length of each unit, in milliseconds or in months. */
const UNITS: Readonly<Record<string, Interval>> = {
  ms: { ms: 1 },
  s: { ms: 1000 },
  m: { ms: 60_000 },
  h: { ms: 3_600_000 },
  d: { ms: DAY_MS },
  w: { ms: 7 * DAY_MS },
  mo: { months: 1 },
  y: { months: 12 },
};

/** 1970-01-05. Weeks begin on Mondays, as in ISO 8601. */
const FIRST_MONDAY = 4 * DAY_MS;

export type Interval = { readonly ms: number } | { readonly months: number };

/** Checks the option `every`. @throws `OptionInvalid` */
export function parseInterval(every: unknown): Interval {
  const [, digits, name = 'ms'] = typeof every === 'string' ? (/^(\d+)([a-z]+)$/.exec(every) ?? []) : [];
  const count = typeof every === 'number' ? every : Number(digits);
  const unit = Object.hasOwn(UNITS, name) ? UNITS[name] : undefined;
  if (unit !== undefined && Number.isSafeInteger(count) && count > 0)
    return 'ms' in unit ? { ms: count * unit.ms } : { months: count * unit.months };
  const expected = `a whole number of ms, or one with a unit, such as '1d' (${Object.keys(UNITS).join(', ')})`;
  throw new MemoirError('OptionInvalid', `every must be ${expected}, got ${show(every)}`, { path: 'every' });
}

/** The first time from the given one on at which an interval begins in UTC, such as midnight for days. */
export function nextBoundary(time: number, interval: Interval): number {
  if ('ms' in interval) {
    const origin = interval.ms % (7 * DAY_MS) === 0 ? FIRST_MONDAY : 0;
    return origin + Math.ceil((time - origin) / interval.ms) * interval.ms;
  }
  const before = new Date(time - 1);
  const months = 12 * (before.getUTCFullYear() - 1970) + before.getUTCMonth() + 1;
  return Date.UTC(1970, Math.ceil(months / interval.months) * interval.months);
}

/** A time, some intervals later. A day that a month lacks becomes its last one. */
export function addIntervals(time: number, interval: Interval, count: number): number {
  if ('ms' in interval) return time + count * interval.ms;
  const date = new Date(time);
  const month = date.getUTCMonth() + count * interval.months;
  const lastDay = new Date(Date.UTC(date.getUTCFullYear(), month + 1, 0)).getUTCDate();
  return date.setUTCMonth(month, Math.min(date.getUTCDate(), lastDay));
}
