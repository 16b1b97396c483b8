const TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(?: ?(?:Z|UTC|([+-]\d\d)(?::?(\d\d))?))?|Z)?$/i;

/** The milliseconds since 1970 of a time; NaN for other text. Without a zone it is in UTC, like all times printed. */
export function timeOf(text: string): number {
  const [, day, clock = '00:00', hours = '+00', minutes = '00'] = TIME.exec(text) ?? [];
  return day !== undefined && isDay(day) ? Date.parse(`${day}T${clock}${hours}:${minutes}`) : NaN;
}

/** Whether the calendar has a day such as 2026-04-30. `Date.parse` takes 31 April for 1 May. */
export function isDay(day: string): boolean {
  return new Date(`${day}T00:00Z`).getUTCDate() === Number(day.slice(-2));
}

/** When `today` or `yesterday` began in UTC; undefined for other text. */
export function startOfDay(text: string): number | undefined {
  const daysAgo = ['today', 'yesterday'].indexOf(text);
  return daysAgo < 0 ? undefined : new Date().setUTCHours(-24 * daysAgo, 0, 0, 0);
}
