// The function `date`, as in https://www.sqlite.org/lang_datefunc.html. Its result is a day in UTC: '2026-03-01'.
import { refusal, type Place } from '../refusal.js';
import type { Value } from '../statement.js';

const DAY = /\d{4}-\d\d-\d\d/.source;
const TIME = /((?:[01]\d|2[0-3]):\d\d(?::\d\d)?)(?:(?<=:\d\d:\d\d)\.\d+)?/.source;
const ZONE = /[Zz]|[-+](?:0\d|1[0-4]):\d\d/.source;
const ISO_TIME = new RegExp(`^(${DAY})(?:[T ]${TIME} ?(${ZONE})?)?$`);

/** Other text that may mean a time: a variant of the ISO form, a time of day, a Julian day, or the present. */
const OTHER_TIME = new RegExp(
  `^(-?${DAY}|\\d\\d:\\d\\d|\\s*[-+]?[\\d.]+(e[-+]?\\d+)?\\s*$|(now|subsec|subsecond)$)`,
  'i',
);

/** Null for text that is not a time. @throws `Failure` */
export function dayOf(value: NonNullable<Value>, place: Place): string | null {
  if (value instanceof Date) return dayAt(value.getTime(), place);
  if (typeof value === 'string') {
    const [, day, time = '00:00', zone = 'Z'] = ISO_TIME.exec(value) ?? [];
    if (day !== undefined) return dayAt(Date.parse(`${day}T${time}${zone.toUpperCase()}`), place);
    if (!OTHER_TIME.test(value)) return null;
  }
  throw refusal(place, "date() needs a time, or text such as '2026-03-01' or '2026-03-01 10:30+01:00'");
}

/** @param ms since 1970 @throws `Failure` */
export function dayAt(ms: number, place: Place): string | null {
  if (Number.isNaN(ms)) return null;
  const time = new Date(Math.round(ms));
  const year = time.getUTCFullYear();
  if (year >= 0 && year <= 9999) return time.toISOString().slice(0, 10);
  throw refusal(place, "date() needs a time in the years 0 to 9999; with 'unixepoch', divide milliseconds by 1000");
}
