/** The milliseconds since 1970 of a time; NaN for other text. Without a zone it is in UTC, like all times printed. */
export function timeOf(text: string): number {
  const hasZone = /(Z|[+-]\d\d:?\d\d)$/i.test(text) || !/\d\d:\d\d/.test(text);
  return /^\d{4}-\d\d-\d\d/.test(text) ? Date.parse(text.replace(' ', 'T') + (hasZone ? '' : 'Z')) : NaN;
}

/** When `today` or `yesterday` began in UTC; undefined for other text. */
export function startOfDay(text: string): number | undefined {
  const daysAgo = ['today', 'yesterday'].indexOf(text);
  return daysAgo < 0 ? undefined : new Date().setUTCHours(-24 * daysAgo, 0, 0, 0);
}
