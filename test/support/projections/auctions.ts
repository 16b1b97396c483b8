// A chain of projections whose rows depend on the moment at which they read their sources:
//
//   people → wealth (from rows) ──┐
//   Listed → prices ──────────────┴→ bids → audit
//                                    Bid ↗
import * as t from 'io-ts';
import { mergeMap } from 'rxjs';

import { pipeline, put, scanBy } from '../../../src/entries/folds.js';
import { event, projection, table } from '../../../src/entries/index.js';

const Amount = t.strict({ id: t.string, n: t.number });
export const amounts = table(Amount, { primaryKey: 'id' });
const wideAmounts = table(t.strict({ id: t.string, n: t.number, note: t.string }), { primaryKey: 'id' });

export const tables = { people: amounts };

const Offer = t.strict({ item: t.string, person: t.string, n: t.number });
const personal = { table: 'people', key: 'person', fields: { n: 0 } } as const;
export const events = { Listed: event(Offer, { personal }), Bid: event(Offer, { personal }) };

export const wealth = (version = 1) =>
  projection({
    name: 'wealth',
    version,
    from: 'rows',
    sources: tables,
    tables: { wealth: amounts },
    on: {
      changes: {
        people(tx, { key, after }) {
          if (after === undefined) tx.wealth.delete(key);
          else tx.wealth.put({ id: after.id, n: after.n * version });
        },
      },
    },
  });

const pricesTable = (isWide: boolean) => ({ prices: isWide ? (wideAmounts as unknown as typeof amounts) : amounts });

/** The last price of each item. A price of 1 withdraws the item. */
export const prices = (version = 1, { isWide = false, factor = version, onFold = (): void => undefined } = {}) =>
  projection({
    name: 'prices',
    version,
    events,
    tables: pricesTable(isWide),
    on: {
      Listed(tx, { data }) {
        onFold();
        if (data.n !== 1) tx.prices.put({ id: data.item, n: data.n * factor, ...(isWide && { note: 'wide' }) });
        else if (tx.prices.has(data.item)) tx.prices.delete(data.item);
      },
    },
  });

/** For each item, the sum of its bids, and of its price and the bidder's wealth at the time of each. */
export const bids = (version = 1, { isWide = false } = {}) =>
  pipeline({
    name: 'bids',
    version,
    events: { Bid: events.Bid },
    sources: { ...pricesTable(isWide), wealth: amounts },
    tables: { bids: amounts },
    pipe: ({ events: all, saved, sources }) =>
      all.pipe(
        mergeMap(({ data: { item, person, n } }) => {
          const price = sources.prices.get(item);
          if (price === undefined) return [];
          const added = version * n + price.n + (sources.wealth.get(person)?.n ?? 0);
          return [put(saved.bids, { id: item, n: (saved.bids.get(item)?.n ?? 0) + added })];
        }),
      ),
  });

/** Adds up the changes of each price, so that one that is counted twice shows. An erasure of a person refolds it. */
export const sums = ({ isWide = false, onFold = (): void => undefined } = {}) =>
  projection({
    name: 'sums',
    sources: { ...pricesTable(isWide), people: amounts },
    tables: { sums: amounts },
    on: {
      changes: {
        people: onFold,
        prices: (tx, { key, before, after }) =>
          void tx.sums.put({ id: key, n: (tx.sums.get(key)?.n ?? 0) + (after?.n ?? 0) - (before?.n ?? 0) }),
      },
    },
  });

/** Sums every value that a row of `bids` has had, so that a missing or an extra change shows. */
export const audit = (version = 1) =>
  projection({
    name: 'audit',
    version,
    sources: { bids: amounts },
    tables: { audit: amounts },
    on: {
      changes: {
        bids: (tx, { key, after }) =>
          void tx.audit.put({ id: key, n: (tx.audit.get(key)?.n ?? 0) + version * (after?.n ?? 0) }),
      },
    },
  });

/** The same for `audit`, in one row. */
export const total = pipeline({
  name: 'total',
  sources: { audit: amounts },
  tables: { total: amounts },
  pipe: ({ changes, saved }) =>
    changes.pipe(
      scanBy(
        saved.total,
        () => 'all',
        (row, { after }) => ({ id: 'all', n: (row?.n ?? 0) + (after?.n ?? 0) }),
      ),
    ),
});
