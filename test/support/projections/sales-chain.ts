// Projections of all kinds that read each other, for tests of the pass that folds them together.
import * as t from 'io-ts';
import { projection, table, type Transaction } from 'memoir';
import { count, groupBy, join, ofType, pipeline, scanBy, sum } from 'memoir/folds';
import { map } from 'rxjs';

const Sale = t.strict({ id: t.number, shop: t.string, n: t.number });
const Total = t.strict({ shop: t.string, n: t.number });
const totalsTable = () => table(Total, { primaryKey: 'shop' });

export const events = { Sold: Sale, Visited: t.strict({ shop: t.string }) };
export const shops = table(Total, { primaryKey: 'shop' });
export const NAMES = ['sales', 'audit', 'perShop', 'largest', 'located', 'weighted', 'streamed'] as const;
export type Name = (typeof NAMES)[number];

/** What a release has changed in a projection. */
export interface Edit {
  readonly version?: number;
  readonly keepRows?: boolean;
  /** Computes the number that the projection stores. */
  readonly value?: (n: number, id: number) => number;
}

/** Each projection has one table, of the same name. */
export function salesChain(edits: Partial<Record<Name, Edit>> = {}) {
  const optionsOf = <N extends Name>(name: N) => {
    const { version = 1, keepRows = false } = edits[name] ?? {};
    return { name, version, keepRows };
  };
  const valueOf = (name: Name, { n, id }: t.TypeOf<typeof Sale>) => edits[name]?.value?.(n, id) ?? n;
  const sales = projection({
    ...optionsOf('sales'),
    events,
    tables: { sales: table(Sale, { primaryKey: 'id', indexes: { byShop: ['shop'] } }) },
    on: { Sold: (tx, { data }) => void tx.sales.put({ ...data, n: valueOf('sales', data) }) },
  });
  const sources = sales.tables;
  const audit = projection({
    ...optionsOf('audit'),
    sources,
    tables: { audit: totalsTable() },
    on: {
      changes: {
        sales(tx, { after }) {
          if (after)
            tx.audit.put({ shop: after.shop, n: (tx.audit.get(after.shop)?.n ?? 0) + valueOf('audit', after) });
        },
      },
    },
  });
  const perShop = groupBy({
    ...optionsOf('perShop'),
    of: sources,
    by: 'shop',
    measures: { sales: count(), n: sum('n') },
  });
  const largest = projection({
    ...optionsOf('largest'),
    from: 'rows',
    sources,
    tables: { largest: table(Sale, { primaryKey: 'id' }) },
    on: {
      changes: {
        sales(tx, { key, after }) {
          if (after && after.n > 3) tx.largest.put({ ...after, n: valueOf('largest', after) });
          else tx.largest.delete(key);
        },
      },
    },
  });
  const located = join({
    ...optionsOf('located'),
    left: sources,
    right: { shops },
    on: ['byShop', 'primaryKey'],
    row: Sale,
    primaryKey: 'id',
    select: (sale, shop) => ({ ...sale, n: valueOf('located', sale) + shop.n }),
  });
  const weighted = projection({
    ...optionsOf('weighted'),
    events,
    sources: { shops },
    tables: { weighted: table(Sale, { primaryKey: 'id' }) },
    on: {
      Sold(tx, { data }) {
        tx.weighted.put({ ...data, n: valueOf('weighted', data) * (tx.shops.get(data.shop)?.n ?? 1) });
      },
    },
  });
  const streamed = pipeline({
    ...optionsOf('streamed'),
    events,
    tables: { streamed: totalsTable() },
    pipe: ({ events: all, saved }) =>
      all.pipe(
        ofType('Sold'),
        map(({ data }) => ({ shop: data.shop, n: valueOf('streamed', data) })),
        scanBy(
          saved.streamed,
          ({ shop }) => shop,
          (total, { shop, n }) => ({ shop, n: (total?.n ?? 0) + n }),
        ),
      ),
  });
  return { sales, audit, perShop, largest, located, weighted, streamed };
}

/** Writes a sale, a visit or a shop, depending on the number. */
export function writeSale(given: object, i: number): void {
  const tx = given as Transaction<{ shops: typeof shops }, typeof events>;
  const shop = `shop ${i % 4}`;
  if (i % 7 === 0) tx.shops.put({ shop, n: i });
  else if (i % 5 === 0) tx.emit('Visited', { shop });
  else tx.emit('Sold', { id: i % 23, shop, n: i % 9 });
}
