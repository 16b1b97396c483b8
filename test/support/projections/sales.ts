// A projection and its reader, whose past is simple enough to write down.

import { z } from 'zod';

import { commandOn } from '../../../src/entries/commands.js';
import { count, groupBy } from '../../../src/entries/folds.js';
import { event, projection, readAt, table, type ReadableStore } from '../../../src/entries/index.js';

export const Sale = z.object({ id: z.string(), email: z.string(), cents: z.int() });
const tables = { buyers: table(Sale.omit({ cents: true }), { primaryKey: 'id' }) };
const events = { Sold: event(Sale, { personal: { table: 'buyers', key: 'id', fields: { email: 'erased' } } }) };

export const sales = { tables, events, projectionPast: 'recomputed' } as const;
export const commands = {
  sell: commandOn(tables, events)(Sale, (tx, sale) => {
    tx.buyers.put({ id: sale.id, email: sale.email });
    tx.emit('Sold', sale);
  }),
};
export const ADA = { table: 'buyers', key: 'ada' } as const;
export const HER_ADDRESS = { fields: { email: 'erased' } };
export const saleOf = (cents: number) => ({ id: 'ada', email: 'ada@example.org', cents });

export const NOT_RECOMPUTABLE = { code: 'ProjectionStale', reason: 'NotRecomputable' };

/** `totals` multiplies each sale by its version, and `amounts` reads it. */
export function salesProjections(version: number, onFold?: (sale: z.infer<typeof Sale>) => void) {
  const totals = projection({
    name: 'totals',
    version,
    events,
    tables: { totals: table(Sale, { primaryKey: 'id' }) },
    on: {
      Sold(tx, { data }) {
        onFold?.(data);
        tx.totals.put({ ...data, cents: (tx.totals.get(data.id)?.cents ?? 0) + version * data.cents });
      },
    },
  });
  return [totals, groupBy({ name: 'amounts', of: totals.tables, by: 'cents', measures: { buyers: count() } })] as const;
}

export type SalesTables = ReturnType<typeof salesProjections>[0]['tables'] &
  ReturnType<typeof salesProjections>[1]['tables'];

export const totalAt = (store: object, offset: number) =>
  readAt(store as ReadableStore<SalesTables>, offset, (db) => db.totals.get('ada'));

export const amountsAt = (store: object, offsets: readonly number[]) =>
  Promise.all(
    offsets.map((offset) => readAt(store as ReadableStore<SalesTables>, offset, (db) => db.amounts.first()?.cents)),
  );
