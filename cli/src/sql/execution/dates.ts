// The function `date`, as in https://www.sqlite.org/lang_datefunc.html. Its result is a day in UTC: '2026-03-01'.
import { inspect } from 'node:util';

import { refusal, type Place } from '../refusal.js';
import type { Value } from '../statement.js';

// The grammar is that of `parseYyyyMmDd` in SQLite's date.c.
const SPACE = /[ \t-\r]/.source;
const DAY = /-?\d{4}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])/.source;
const CLOCK = /((?:[01]\d|2[0-4]):[0-5]\d(?::[0-5]\d)?)(?:(?<=:\d\d:\d\d)\.\d+)?/.source;
const ZONE = /[Zz]|[-+](?:0\d|1[0-4]):[0-5]\d/.source;
const TIME = `${CLOCK}${SPACE}*(?:(${ZONE})${SPACE}*)?`;
const ISO_TIME = new RegExp(`^(${DAY})[T \\t-\\r]*(?:${TIME})?$`);

/** Other text for which SQLite gives a day: a time of day, a number as a Julian day, or the present. */
const NUMBER = /\s*[-+]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[-+]?\d+)?\s*/.source;
const OTHER_TIME = new RegExp(`^(?:${TIME}|${NUMBER}|now|subsec|subsecond)$`, 'i');

const FORMS = "a time, or text such as '2026-03-01' or '2026-03-01 10:30+01:00'";
const YEARS = 'a time in the years 0 to 9999';

/** An error shows at most this many characters of a value. */
const SHOWN_LENGTH = 60;

/** Null for text that is not a time. @throws `Failure` */
export function dayOf(value: NonNullable<Value>, place: Place): string | null {
  if (value instanceof Date) return dayAt(value.getTime()) ?? refuse(value, YEARS, place);
  if (typeof value !== 'string') return refuse(value, FORMS, place);
  const [, day, time = '00:00', zone = 'Z'] = ISO_TIME.exec(value) ?? [];
  if (day === undefined) return OTHER_TIME.test(value) ? refuse(value, FORMS, place) : null;
  if (day.startsWith('-')) return refuse(value, YEARS, place);
  // SQLite gives the same day or the next, depending on the day of the month.
  if (time.startsWith('24')) return refuse(value, 'an hour from 0 to 23', place);
  return dayAt(Date.parse(`${day}T${time}${zone.toUpperCase()}`)) ?? refuse(value, YEARS, place);
}

/** @param seconds since 1970 @throws `Failure` */
export function dayOfSeconds(seconds: number, place: Place): string {
  return dayAt(seconds * 1000) ?? refuse(seconds, `${YEARS}; divide milliseconds by 1000`, place);
}

/** Undefined outside the years 0 to 9999. */
function dayAt(ms: number): string | undefined {
  const time = new Date(Math.round(ms));
  const year = time.getUTCFullYear();
  return year >= 0 && year <= 9999 ? time.toISOString().slice(0, 10) : undefined;
}

function refuse(value: NonNullable<Value>, needed: string, place: Place): never {
  const text = inspect(value, { breakLength: Infinity, compact: true });
  const shown = text.length > SHOWN_LENGTH ? `${text.slice(0, SHOWN_LENGTH)}…` : text;
  throw refusal(place, `date() cannot read ${shown}: it needs ${needed}`);
}
