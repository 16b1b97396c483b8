// Input for examples/shop-analytics.ts, and its views computed naively from all events.
import { HOUR, MINUTE, type events, type projections, type tables } from '../../../examples/shop-analytics.js';
import type { TablesOf, Transaction, View } from '../../../src/entries/index.js';
import { TestRandom } from '../random/test-random.js';

export type ShopEvent =
  | { type: 'Viewed'; data: { user: number; time: number } }
  | { type: 'Ordered'; data: { order: number; user: number; city: string } }
  | { type: 'Paid'; data: { order: number; cents: number } };

/** The only user who lives in Ambridge. */
export const ADA = { id: 0, email: 'ada@example.org' };

/** Shuffled locally, so that views are late, and payments come before their orders. */
export function shopEvents(count: number): readonly ShopEvent[] {
  const random = new TestRandom(1);
  const draw = (i: number): ShopEvent => {
    const user = random.below(20);
    const order = Math.floor(i / 10);
    const city = user === ADA.id ? 'Ambridge' : `city ${user % 7}`;
    if (i % 10 === 0) return { type: 'Ordered', data: { order, user, city } };
    if (i % 10 === 1 && random.bool(0.9)) return { type: 'Paid', data: { order, cents: random.between(1, 9000) } };
    return { type: 'Viewed', data: { user, time: i * MINUTE } };
  };
  return Array.from({ length: count }, (_, i) => ({ event: draw(i), arrival: i + random.below(100) }))
    .sort((a, b) => a.arrival - b.arrival)
    .map(({ event }) => event);
}

export function emitAll(tx: Pick<Transaction<typeof tables, typeof events>, 'emit'>, all: readonly ShopEvent[]): void {
  for (const { type, data } of all) tx.emit(type, data);
}

export function viewsIn({ hours, sessions, cities, topCities }: View<typeof tables & TablesOf<typeof projections>>) {
  return {
    hours: [...hours.scan()],
    sessions: [...sessions.scan()],
    cities: [...cities.scan('byCents', { reverse: true })],
    topCities: [...topCities.scan()],
  };
}

function sumsOf<K>(pairs: readonly (readonly [K, number])[]): [K, number][] {
  const sums = new Map<K, number>();
  for (const [key, n] of pairs) sums.set(key, (sums.get(key) ?? 0) + n);
  return [...sums];
}

export function naiveViews(all: readonly ShopEvent[], { gap = 30 * MINUTE, isErased = false } = {}) {
  const seen = all.flatMap(({ type, data }) => (type === 'Viewed' ? data : [])).sort((a, b) => a.time - b.time);
  const hours = sumsOf(seen.map(({ time }) => [time - (time % HOUR), 1])).map(([start, views]) => ({ start, views }));
  const sessions: { user: number; start: number; end: number; views: number }[] = [];
  for (const { user, time } of seen.toSorted((a, b) => a.user - b.user)) {
    const last = sessions.at(-1);
    if (last?.user === user && time - last.end <= gap) Object.assign(last, { end: time, views: last.views + 1 });
    else sessions.push({ user, start: time, end: time, views: 1 });
  }
  const paid = new Map(all.flatMap(({ type, data }) => (type === 'Paid' ? [[data.order, data.cents] as const] : [])));
  const sales = all
    .flatMap(({ type, data }) => (type === 'Ordered' && paid.has(data.order) ? data : []))
    .map(({ order, user, city }) => [isErased && user === ADA.id ? 'unknown' : city, paid.get(order)!] as const);
  const cities = sumsOf(sales)
    .map(([city, cents]) => ({ city, cents }))
    .sort((a, b) => b.cents - a.cents);
  return { hours, sessions, cities, topCities: cities.slice(0, 3).map((row, i) => ({ ...row, rank: i + 1 })) };
}
