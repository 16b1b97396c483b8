import { DAY_MS, parseTimeZone, type TimeZone } from 'memoir/internal';

import { EXIT, Failure } from '../failure.js';
import { readInstant, ValueProblem } from '../output/json-values.js';

export interface DateStyle {
  /** The order of day and month in dates such as 01/02/2026. */
  readonly dates?: 'dmy' | 'mdy' | undefined;
  /** The time zone of times that do not name theirs: UTC, an offset, or a name such as Europe/Berlin. */
  readonly zone?: string | undefined;
  /** Whether times and numbers may lose digits that cannot be stored. */
  readonly round?: boolean | undefined;
  /** For each field of a file, the first date that has shown an order of day and month. `readDate` adds to it. */
  readonly firstDates?: Map<object, Parts> | undefined;
}

// PostgreSQL leaves out the minutes of an offset if they are 0, and adds seconds for old local times ("Date/Time
// Output" in its manual). An offset without minutes needs a time before it, or 2026-03-01-05 would have one.
const OFFSET = String.raw`[+-](?:[01]\d|2[0-3])(?::?[0-5]\d(?::[0-5]\d)?|(?<=:\d\d[^+-]*[+-]\d\d))`;
const CLOCK = String.raw`(?<hour>\d{1,2}):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?`;
const TIME = String.raw`(?:[T ,]+${CLOCK}(?:\s?(?<half>[AP])M)?)?\s?(?<zone>Z|UTC|GMT|(?:UTC|GMT)?${OFFSET})?`;
const WEEKDAY = String.raw`(?:(?:mon|tues?|wed(?:nes)?|thu(?:rs)?|fri|sat(?:ur)?|sun)(?:day)?,? )?`;
const DAY = String.raw`(?<day>\d{1,2})(?:st|nd|rd|th|\.)?`;
const MONTH_NAME = String.raw`(?<name>[a-z]{3,9})\.?`;
const FORMS = [
  String.raw`(?<year>\d{4})(?<mark>[-/.])(?<month>\d{1,2})\k<mark>(?<day>\d{1,2})`,
  String.raw`(?<one>\d{1,2})(?<mark>[-/.])(?<two>\d{1,2})\k<mark>(?<year>\d{4})`,
  String.raw`${WEEKDAY}${DAY}[ -]${MONTH_NAME}(?:,? |-)(?<year>\d{4})`,
  String.raw`${WEEKDAY}${MONTH_NAME} ${DAY},? (?<year>\d{4})`,
].map((date) => new RegExp(`^${date}${TIME}$`, 'i'));
const MONTHS = 'january february march april may june july august september october november december'.split(' ');

type Parts = Readonly<Record<string, string | undefined>>;

/** Reads a date as people, spreadsheets and databases write it. @throws `ValueProblem` */
export function readDate(given: string, style: DateStyle, field?: object): Date {
  const text = given.trim();
  const shown = JSON.stringify(given);
  const parts = partsOf(text);
  if (parts === undefined) {
    if (/^\d{1,2}([-/. ])(?:\d{1,2}|[a-z]{3,9})\1\d\d\b/i.test(text))
      throw new ValueProblem(`is ${shown}: write the year with four digits`);
    if (/^\d{5}([.,]\d+)?$/.test(text))
      throw new ValueProblem(`is ${shown}, a spreadsheet's number of a day: format the column as a date`);
    return readInstant(text);
  }
  const wall = wallTimeOf(parts, shown, style);
  const { fraction = '', zone = style.zone } = parts;
  const needs = new Map<string, string>();
  if (parts['one'] !== undefined && orderOf(parts, style) === undefined)
    needs.set('--dates <dmy|mdy>', 'with the day or the month first: say --dates dmy or --dates mdy');
  const other = field && contradictedBy(parts, style, field);
  if (other !== undefined)
    needs.set(
      '--dates <dmy|mdy>',
      `but the earlier ${other} has day and month in the other order: correct one of them`,
    );
  if (zone === undefined) needs.set('--zone <zone>', 'without a time zone: say --zone UTC, or the zone of the file');
  if (style.round !== true && /[1-9]/.test(fraction.slice(3)))
    needs.set('--round', 'and a date holds only milliseconds: say --round to drop the further digits');
  if (zone === undefined || needs.size > 0)
    throw new ValueProblem(`is ${shown}, ${[...needs.values()].join('; ')}`, [...needs.keys()]);
  return new Date(
    instantAt(wall, zone, shown, parts['hour'] === undefined) + Number(fraction.slice(0, 3).padEnd(3, '0')),
  );
}

function partsOf(text: string): Parts | undefined {
  for (const form of FORMS) {
    const parts = form.exec(text)?.groups;
    if (parts !== undefined) return parts;
  }
  return undefined;
}

/** The time without its fraction of a second, as if its zone were UTC. */
function wallTimeOf(parts: Parts, shown: string, style: DateStyle): number {
  const { year, one, two, name, hour = '0', minute = '0', second = '0', half } = parts;
  const [month, day] =
    one === undefined
      ? [name === undefined ? Number(parts['month']) : monthOf(name, shown), Number(parts['day'])]
      : (orderOf(parts, style) === 'dmy' ? [two, one] : [one, two]).map(Number);
  const hours = half === undefined ? Number(hour) : (Number(hour) % 12) + (half.toUpperCase() === 'P' ? 12 : 0);
  const wall = new Date(0);
  // `Date.UTC` would take the year 1 for 1901.
  wall.setUTCFullYear(Number(year), month! - 1, day);
  wall.setUTCHours(hours, Number(minute), Number(second));
  const exists =
    wall.getUTCMonth() === month! - 1 &&
    wall.getUTCDate() === day &&
    wall.getUTCHours() === hours &&
    wall.getUTCMinutes() === Number(minute) &&
    (half === undefined || Number(hour) <= 12);
  if (!exists) throw new ValueProblem(`is ${shown}, which no calendar has`);
  return wall.getTime();
}

function monthOf(name: string, shown: string): number {
  const month = MONTHS.findIndex((one) => one.startsWith(name.toLowerCase())) + 1;
  if (month === 0) throw new ValueProblem(`is ${shown}: write the month as a number, or in English`);
  return month;
}

/** The order of day and month in a date; undefined if it is ambiguous. */
function orderOf({ one, two, mark }: Parts, { dates }: DateStyle): DateStyle['dates'] {
  // Dates with points begin with the day wherever they are used (Unicode CLDR, date formats).
  return dates ?? (mark === '.' || Number(one) > 12 || one === two ? 'dmy' : Number(two) > 12 ? 'mdy' : undefined);
}

/** The first date of a field, if it has day and month in the other order. */
function contradictedBy(parts: Parts, style: DateStyle, field: object): string | undefined {
  if (parts['one'] === undefined || Number(parts['one']) === Number(parts['two'])) return undefined;
  const order = orderOf(parts, style);
  if (order === undefined || style.firstDates === undefined) return undefined;
  const first = style.firstDates.get(field) ?? parts;
  style.firstDates.set(field, first);
  return orderOf(first, style) === order ? undefined : [first['one'], first['two'], first['year']].join(first['mark']);
}

/** Checks the value of `--zone`. @throws `Failure` */
export function checkZone(zone: string | undefined): void {
  try {
    if (zone !== undefined && fixedOffset(zone) === undefined) parseTimeZone(zone);
  } catch {
    const forms = 'UTC, an offset such as +01:00, or a name such as Europe/Berlin';
    throw new Failure(EXIT.usage, `--zone must be ${forms}, got ${JSON.stringify(zone)}`);
  }
}

/** The offset from UTC in ms; undefined for a zone whose offset changes. */
function fixedOffset(zone: string): number | undefined {
  if (/^(Z|UTC|GMT)$/i.test(zone)) return 0;
  const [, sign, hours, minutes = '0', seconds = '0'] =
    /^(?:UTC|GMT)?([+-])(\d\d)(?::?(\d\d)(?::(\d\d))?)?$/i.exec(zone) ?? [];
  if (sign === undefined) return undefined;
  return (sign === '-' ? -1 : 1) * (Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds)) * 1000;
}

const zones = new Map<string, TimeZone>();

/** The offset from UTC in ms that a named zone has at an instant. */
function offsetAt(at: number, zone: string): number {
  if (!zones.has(zone)) zones.set(zone, parseTimeZone(zone));
  return zones.get(zone)!(at);
}

/** The date of `today` or `yesterday` in a zone, such as 2026-03-01; undefined for other text. */
export function namedDay(text: string, zone: string): string | undefined {
  const daysAgo = ['today', 'yesterday'].indexOf(text);
  const now = Date.now();
  return daysAgo < 0 ? undefined : new Date(now + offsetAt(now, zone) - daysAgo * DAY_MS).toISOString().slice(0, 10);
}

/** The instant at which clocks in a zone show a time, or at which a day begins. */
function instantAt(wall: number, zone: string, shown: string, isDay: boolean): number {
  const fixed = fixedOffset(zone);
  if (fixed !== undefined) return wall - fixed;
  const offsets = new Set([wall - DAY_MS, wall + DAY_MS].map((near) => offsetAt(near, zone)));
  const instants = [...offsets].map((offset) => wall - offset).filter((at) => at + offsetAt(at, zone) === wall);
  if (instants.length === 1) return instants[0]!;
  // If midnight is skipped or repeated, the day begins by the earlier offset, unless the whole day is skipped.
  const start = wall - offsetAt(wall - DAY_MS, zone);
  if (isDay && start + offsetAt(start, zone) < wall + DAY_MS) return start;
  const why = instants.length === 0 ? 'did not happen' : 'happened twice';
  throw new ValueProblem(`is ${shown}, which ${why} in ${zone}, where the clocks changed: write it with its offset`);
}
