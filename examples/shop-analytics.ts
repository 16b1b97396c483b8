// Four stream-processing patterns as RxJS pipelines: event-time windows, sessions, a join of two event types, and a top
// N. Their state is in their tables, so events may arrive late and in any order, with restarts in between.
// Run its tests with `npm test -- examples/shop-analytics`.
import { event, table } from 'memoir';
import { pipeline, put, remove, scanBy } from 'memoir/folds';
import { filter, map, mergeMap } from 'rxjs';
import * as z from 'zod';

export const MINUTE = 60_000;
export const HOUR = 60 * MINUTE;

export const tables = { users: table(z.object({ id: z.int(), email: z.string() }), { primaryKey: 'id' }) };

/** `time` is when the user saw the page, which can be long before the store hears of it. */
const Viewed = event(z.object({ user: z.int(), time: z.number() }), { personal: [] });
const Ordered = event(z.object({ order: z.int(), user: z.int(), city: z.string() }), {
  personal: { table: 'users', key: 'user', fields: { city: 'unknown' } },
});
const Paid = event(z.object({ order: z.int(), cents: z.int().positive() }), { personal: [] });

export const events = { Viewed, Ordered, Paid };

/** Tumbling windows: the start of the window is the key, so a late event updates the window that it belongs to. */
export const traffic = pipeline({
  name: 'traffic',
  events: { Viewed },
  tables: { hours: table(z.object({ start: z.number(), views: z.int() }), { primaryKey: 'start' }) },
  pipe: ({ events: views, saved }) =>
    views.pipe(
      map(({ data }) => Math.floor(data.time / HOUR) * HOUR),
      scanBy(
        saved.hours,
        (start) => start,
        (row, start) => ({ start, views: (row?.views ?? 0) + 1 }),
      ),
    ),
});

const Session = z.object({ user: z.int(), start: z.number(), end: z.number(), views: z.int() });

/** Sessions: a user's views that are at most `gap` apart. A late view can merge two. A new gap needs a new version. */
export const visits = ({ version = 1, gap = 30 * MINUTE } = {}) =>
  pipeline({
    name: 'visits',
    version,
    events: { Viewed },
    tables: { sessions: table(Session, { primaryKey: ['user', 'start'] }) },
    pipe: ({ events: views, saved: { sessions } }) =>
      views.pipe(
        mergeMap(({ data: { user, time } }) => {
          const latest = sessions.scan({
            prefix: [user],
            lte: [user, time + gap],
            reverse: true,
            limit: 2,
          });
          const near = [...latest].filter(({ end }) => end >= time - gap);
          const merged = {
            user,
            start: Math.min(time, ...near.map(({ start }) => start)),
            end: Math.max(time, ...near.map(({ end }) => end)),
            views: near.reduce((sum, session) => sum + session.views, 1),
          };
          return [...near.map(({ start }) => remove(sessions, [user, start])), put(sessions, merged)];
        }),
      ),
  });

const Order = z.object({ order: z.int(), city: z.string().nullable(), cents: z.int().nullable() });
const Revenue = z.object({ city: z.string(), cents: z.int() });

/** The revenue of each city, and the best three. An order has one `Ordered` and at most one `Paid`, in either order. */
export const sales = pipeline({
  name: 'sales',
  events: { Ordered, Paid },
  tables: {
    orders: table(Order, { primaryKey: 'order' }),
    cities: table(Revenue, { primaryKey: 'city', indexes: { byCents: ['cents'] } }),
    topCities: table(Revenue.extend({ rank: z.int() }), { primaryKey: 'rank' }),
  },
  indexes: { cities: ['byCents'] },
  pipe: ({ events: all, saved }) =>
    all.pipe(
      // The join: each event fills its side of the order's row, and the row moves on once it has both.
      scanBy(
        saved.orders,
        ({ data }) => data.order,
        (row, { type, data }) => ({
          order: data.order,
          city: type === 'Ordered' ? data.city : (row?.city ?? null),
          cents: type === 'Paid' ? data.cents : (row?.cents ?? null),
        }),
      ),
      map(({ row }) => ({ city: row!.city, cents: row!.cents })),
      filter((sale): sale is z.infer<typeof Revenue> => sale.city !== null && sale.cents !== null),
      scanBy(
        saved.cities,
        ({ city }) => city,
        (row, { city, cents }) => ({ city, cents: (row?.cents ?? 0) + cents }),
      ),
      // The top N: the index already includes this sale.
      map(() => [...saved.cities.scan('byCents', { reverse: true, limit: 3 })]),
      mergeMap((best) => best.map((row, i) => put(saved.topCities, { ...row, rank: i + 1 }))),
    ),
});

/** For `createStore`, `openStore`, `openStores` or `openNode`, with `tables` and `events`. */
export const projections = [traffic, visits(), sales] as const;
