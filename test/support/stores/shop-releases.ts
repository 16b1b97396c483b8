// Three releases of examples/shop-analytics.ts, each with a further pipeline that reads `sales`.
import { table } from 'memoir';
import { pipeline, put } from 'memoir/folds';
import { map, mergeMap } from 'rxjs';
import * as z from 'zod';

import { events, HOUR, sales, traffic, visits } from '../../../examples/shop-analytics.js';

const { Ordered, Paid } = events;

/** The events that the running processes can add, one in each transaction. */
export const LIVE_EVENTS = 30_000;

/** The city of each payment, if its order had arrived by then. */
const payments = pipeline({
  name: 'payments',
  events: { Paid },
  sources: { orders: sales.tables.orders },
  tables: { payments: table(z.object({ order: z.int(), city: z.string().nullable() }), { primaryKey: 'order' }) },
  pipe: ({ events: paid, sources, saved }) =>
    paid.pipe(
      map(({ data: { order } }) => put(saved.payments, { order, city: sources.orders.get(order)?.city ?? null })),
    ),
});

/** `sales`, with another spelling of the cities. */
function salesWith(spell: (city: string, order: number) => string) {
  return pipeline({
    name: 'sales',
    version: 2,
    events: { Ordered, Paid },
    tables: sales.tables,
    indexes: { cities: ['byCents'] },
    pipe: ({ events: all, saved: { orders, cities, topCities } }) =>
      all.pipe(
        mergeMap(function* ({ type, data }) {
          const { order } = data;
          const side = type === 'Ordered' ? { city: spell(data.city, order) } : { cents: data.cents };
          const { city = null, cents = null } = { ...orders.get(order), ...side };
          yield put(orders, { order, city, cents });
          if (city === null || cents === null) return;
          yield put(cities, { city, cents: (cities.get(city)?.cents ?? 0) + cents });
          const best = [...cities.scan('byCents', { reverse: true, limit: 3 })];
          yield* best.map((row, i) => put(topCities, { ...row, rank: i + 1 }));
        }),
      ),
  });
}

function misspell(city: string, order: number): string {
  if (order === 200) throw new Error('no such city');
  return city;
}

export const releases = {
  first: [traffic, visits(), sales, payments],
  /** It replaces the sessions before it fails. */
  broken: [traffic, visits({ version: 2, gap: HOUR }), salesWith(misspell), payments],
  corrected: [traffic, visits(), salesWith((city) => city.toUpperCase()), payments],
} as const;

export type Release = keyof typeof releases;
