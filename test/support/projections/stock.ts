// Releases of a program with a stock, for the tests of changed folds and rollbacks.
import * as t from 'io-ts';
import { event, projection, table, type MemoirError, type Transaction } from 'memoir';
import { count, groupBy, pipeline, scanBy } from 'memoir/folds';

import { tableIn } from '../state-machines/untyped-reads.js';

const Move = t.strict({ sku: t.string, qty: t.number });
const Moved = event(Move, { personal: [] });
const tables = { levels: table(Move, { primaryKey: 'sku' }) };

export interface StockRelease {
  /** A constant of the fold. */
  readonly factor?: number;
  /** Defines and folds the event type `Restocked`. */
  readonly restocks?: boolean;
  readonly version?: number;
  readonly keepRows?: boolean;
  readonly from?: 'log' | 'retained';
  readonly isPipeline?: boolean;
}

export function stockOf({
  factor = 1,
  restocks = false,
  version = 1,
  keepRows = false,
  from = 'log',
  isPipeline,
}: StockRelease = {}) {
  const events = { Received: Moved, ...(restocks && { Restocked: Moved }) } as Record<
    'Received' | 'Restocked',
    typeof Moved
  >;
  const common = { name: 'levels', version, keepRows, from, events, tables } as const;
  const next = (row: t.TypeOf<typeof Move> | undefined, { data }: { data: t.TypeOf<typeof Move> }) => ({
    sku: data.sku,
    qty: (row?.qty ?? 0) + factor * data.qty,
  });
  const fold = (tx: Transaction<typeof tables>, one: { data: t.TypeOf<typeof Move> }) =>
    void tx.levels.put(next(tx.levels.get(one.data.sku), one));
  const ofFolds = projection({ ...common, on: { Received: fold, ...(restocks && { Restocked: fold }) } as never });
  const levels = isPipeline
    ? pipeline({
        ...common,
        pipe: ({ events: all, saved }) => all.pipe(scanBy(saved.levels, ({ data }) => data.sku, next)),
      })
    : ofFolds;
  const sizes = groupBy({
    name: 'sizes',
    of: { levels: levels.tables.levels },
    by: 'qty',
    measures: { skus: count() },
  });
  return { tables: {}, events, projections: [levels, sizes] } as const;
}

/** The level of an article, which the dependent projection must have too, or the reason for which it is refused. */
export function levelIn(store: { read(query: (db: object) => unknown): unknown }, sku = 'a'): number | string {
  const [level, size] = [
    (db: object) => tableIn(db, 'levels').get(sku)?.['qty'] ?? 0,
    (db: object) => tableIn(db, 'sizes').size,
  ].map((query) => {
    try {
      return store.read(query) as number;
    } catch (error) {
      const { code, reason } = error as MemoirError;
      if (code !== 'ProjectionStale') throw error;
      return reason ?? code;
    }
  });
  if (typeof level !== typeof size) throw new Error(`the projections disagree: ${level}, ${size}`);
  return level!;
}
