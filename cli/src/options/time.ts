export { isDay, timeOf } from 'memoir/internal';

/** When `today` or `yesterday` began in UTC; undefined for other text. */
export function startOfDay(text: string): number | undefined {
  const daysAgo = ['today', 'yesterday'].indexOf(text);
  return daysAgo < 0 ? undefined : new Date().setUTCHours(-24 * daysAgo, 0, 0, 0);
}
