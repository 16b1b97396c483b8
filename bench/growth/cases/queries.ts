import { deepStrictEqual, strictEqual } from 'node:assert';

import { createStore, table, type PageToken, type View } from 'memoir';
import * as queries from 'memoir/query';
import * as z from 'zod';

import { inMemory, query, retitle } from '../desk.js';
import { steps, timed, times, type Pair, type SideOf } from '../side.js';

export const liveJoin: SideOf = async (n) => {
  const store = await inMemory(n);
  const firstHours: unknown[] = [];
  const joined = query('tickets', { select: ['hours'], with: { owner: { select: ['team'] } } });
  store.live(joined).subscribe((rows) => firstHours.push(rows[0]?.hours));
  return {
    measure: steps(500, (i) => store.transact(retitle(i % n, i))),
    check() {
      store.transact((tx) => tx.tickets.update(0, { hours: 7 }));
      deepStrictEqual(firstHours, [0, 7]);
    },
  };
};

const hoursByTeam = query('tickets', { groupBy: { team: 'owner.team' }, measures: { hours: { sum: 'hours' } } });

export const liveGroups: SideOf = async (n) => {
  const store = await inMemory(n);
  let shown: unknown;
  store.live(hoursByTeam).subscribe((groups) => (shown = groups));
  return {
    measure: steps(500, (i) => store.transact((tx) => tx.tickets.update(i % n, { hours: n + i }))),
    check: () => deepStrictEqual(shown, store.read(hoursByTeam)),
  };
};

export const groupedJoin: SideOf = async (n) => {
  const store = await inMemory(n);
  const expected = [{ team: 'support', hours: (n * (n - 1)) / 2 }];
  return { measure: () => timed(n, () => deepStrictEqual(store.read(hoursByTeam), expected)) };
};

export const changesOf: SideOf = async (n) => {
  const store = await inMemory(n);
  let title: string | undefined;
  store.live(queries.changesOf(query('tickets'))).subscribe(({ changed }) => (title = changed[0]?.row.title));
  const change = (i: number) => {
    store.transact(retitle(i % n, i));
    strictEqual(title, `Title ${i}`);
  };
  return { measure: steps(300, change) };
};

const Sale = z.object({ id: z.int(), shop: z.int(), item: z.int(), state: z.string(), at: z.date(), sum: z.int() });
const sales = table(Sale, { primaryKey: 'id', indexes: { byItem: ['shop', 'item'], byState: ['state'] } });
const salesQuery = queries.queryOn({ sales });
type Sales = View<{ sales: typeof sales }>;

/** Times two ways to read n sales of three years. They must give the same answer. */
function reads(count: number, byQuery: () => (db: Sales) => unknown, byHand: () => (db: Sales) => unknown): Pair {
  const sideOf = (newRead: typeof byQuery) => (n: number) => {
    const store = createStore({ tables: { sales } });
    const sale = (id: number) => {
      const at = new Date(Date.UTC(2024, 0, 1, (id * 7919) % (3 * 365 * 24)));
      return { id, shop: id % 37, item: id % 101, state: ['new', 'paid', 'sent'][id % 3]!, at, sum: id % 500 };
    };
    store.transact((tx) => times(n, (id) => tx.sales.insert(sale(id))));
    const read = newRead();
    return {
      measure: steps(count, () => store.read(read)),
      check: () => deepStrictEqual(store.read(byQuery()), store.read(byHand())),
    };
  };
  return [sideOf(byQuery), sideOf(byHand)];
}

export const byMonth = reads(
  5,
  () => salesQuery('sales', { groupBy: { month: { month: 'at' } }, measures: { sum: { sum: 'sum' } } }),
  () => (db) => {
    const sums = new Map<number, number>();
    for (const { at, sum } of db.sales.scan()) {
      const month = Date.UTC(at.getUTCFullYear(), at.getUTCMonth());
      sums.set(month, (sums.get(month) ?? 0) + sum);
    }
    return [...sums].sort(([a], [b]) => a - b).map(([month, sum]) => ({ month: new Date(month), sum }));
  },
);

const PAIRS = times(100, (i) => ({ shop: (7 * i) % 37, item: i }));

export const anyOf = reads(
  20,
  () => salesQuery('sales', { where: { $or: PAIRS } }),
  () => (db) =>
    PAIRS.flatMap(({ shop, item }) => [...db.sales.scan('byItem', { prefix: [shop, item] })]).sort(
      (a, b) => a.id - b.id,
    ),
);

/** Each read returns the next page, and begins again after the last. */
function pager<C>(pageAfter: (db: Sales, cursor: C | undefined) => { rows: unknown; next?: C | undefined }) {
  let cursor: C | undefined;
  return (db: Sales) => {
    const { rows, next } = pageAfter(db, cursor);
    cursor = next;
    return rows;
  };
}

const byState = salesQuery('sales', { orderBy: { state: 'asc' }, limit: 20 });

export const page = reads(
  500,
  () => pager<string>((db, cursor) => byState.page(db, cursor)),
  () => pager<PageToken>((db, after) => db.sales.page('byState', { limit: 20, ...(after && { after }) })),
);
