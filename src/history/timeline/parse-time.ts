import { fromLocalTime, parseTimeZone } from './time-zone.js';

const TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(?: ?(Z|UTC|([+-]\d\d)(?::?(\d\d))?))?|(Z))?$/i;

/**
 * The milliseconds since 1970 of a time that a person has typed, such as `2026-03-01 10:30`; NaN for other text.
 *
 * @param zone the time zone for a text that names none, such as `Europe/Berlin`. Default: UTC
 */
export function timeOf(text: string, zone?: string): number {
  const [, day, clock = '00:00', zoneOfClock, hours = '+00', minutes = '00', zoneOfDay] = TIME.exec(text) ?? [];
  if (day === undefined || !isDay(day)) return NaN;
  const time = Date.parse(`${day}T${clock}${hours}:${minutes}`);
  return (zoneOfClock ?? zoneOfDay) === undefined ? fromLocalTime(time, parseTimeZone(zone)) : time;
}

/** Whether the calendar has a day such as 2026-04-30. `Date.parse` takes 31 April for 1 May. */
export function isDay(day: string): boolean {
  return new Date(`${day}T00:00Z`).getUTCDate() === Number(day.slice(-2));
}
