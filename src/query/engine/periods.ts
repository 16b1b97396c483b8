// Days, ISO weeks and months in UTC. Times are in ms since 1970.

import type { Period } from '../checked-query.js';
import { isDate } from '../../codecs/values/is-date.js';

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

/** 1 January 1970 was a Thursday, this many days after a Monday. */
const EPOCH_WEEKDAY = 3;

const DATE = String.raw`(\d{4}|[+-]\d{6})-(\d\d)-(\d\d)`;
const TIME = String.raw`([01]\d|2[0-3]):([0-5]\d)(?::(?:[0-5]\d|60)(?:[.,]\d+)?)?`;
const ZONE = String.raw`Z|([+-])([01]\d|2[0-3])(?::?([0-5]\d))?`;
const ISO_8601 = new RegExp(`^${DATE}(?:[T ]${TIME} ?(?:${ZONE})?)?$`, 'i');

/** The time at which the period of a Date, a number or an ISO 8601 string begins. Null if the value is not a time. */
export function periodStart(period: Period, value: unknown): number | null {
  const start = startOf(period, Math.floor(timeOf(value) / DAY_MS));
  // Converting to a Date turns out-of-range times into NaN.
  const time = new Date(start).getTime();
  return Number.isNaN(time) ? null : time;
}

/** @param day the number of days since 1970 */
function startOf(period: Period, day: number): number {
  switch (period) {
    case 'day':
      return day * DAY_MS;
    case 'week':
      return (Math.floor((day + EPOCH_WEEKDAY) / 7) * 7 - EPOCH_WEEKDAY) * DAY_MS;
    case 'month':
      return new Date(day * DAY_MS).setUTCDate(1);
  }
}

function timeOf(value: unknown): number {
  if (typeof value === 'number') return value;
  if (typeof value === 'string') return parseToMinute(value);
  return isDate(value) ? value.getTime() : NaN;
}

/** Parses ISO 8601 to the minute. `Date.parse` would default to local time, and it differs between engines. */
function parseToMinute(text: string): number {
  const match = ISO_8601.exec(text);
  if (match === null) return NaN;
  const [, year, month, day, hours, minutes, sign, zoneHours, zoneMinutes] = match;
  const date = new Date(0);
  date.setUTCFullYear(Number(year), Number(month) - 1, Number(day));
  // Reject days such as 30 February, which roll over into another month.
  if (date.getUTCMonth() !== Number(month) - 1) return NaN;
  const offset = (sign === '-' ? -1 : 1) * durationOf(zoneHours, zoneMinutes);
  return date.getTime() + durationOf(hours, minutes) - offset;
}

function durationOf(hours = '0', minutes = '0'): number {
  return (60 * Number(hours) + Number(minutes)) * MINUTE_MS;
}
