// The application around the recipe. Release 2 migrates the amounts to cents, adds a field, and changes the projection.

import { createServer } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { deserialize, serialize } from 'node:v8';

import { table, type DurableStore } from 'memoir';
import { count, groupBy } from 'memoir/folds';
import * as z from 'zod';

const Price = z.object({
  id: z.string(),
  amount: z.int(),
  shop: z.bigint().default(-(2n ** 60n)),
  since: z.date().default(new Date(0)),
  note: z.string().optional(),
  weight: z.number().optional(),
  active: z.boolean().optional(),
  image: z.instanceof(Uint8Array).optional(),
  details: z.object({ tags: z.array(z.string()) }).optional(),
});
export type Price = z.input<typeof Price>;

export interface Write {
  readonly put?: readonly Price[];
  readonly remove?: string;
  readonly erase?: string;
  readonly eraseNote?: string;
}

export interface Rows {
  readonly prices: readonly Price[];
  readonly totals: readonly object[];
}

const version = Number(process.env['RELEASE']);
const Row = version === 1 ? Price : (Price.extend({ unit: z.string().default('cent') }) as unknown as typeof Price);
const tables = { prices: table(Row, { primaryKey: 'id' }) };
const migrate = { prices: { 2: (row: Price) => ({ ...row, amount: row.amount * 100, unit: 'cent' }) } };
const totals = groupBy({
  name: 'totals',
  version,
  of: tables,
  by: ['shop', 'since'],
  where: (row) => version === 1 || row.active !== false,
  measures: { n: count() },
});

export const definitions = { tables, projections: [totals], ...(version === 2 && { migrate }) };

/** Each request writes, and is answered with all rows. */
export function serveWrites(store: DurableStore<typeof tables & typeof totals.tables>): void {
  async function write({ put = [], remove, erase, eraseNote }: Write): Promise<Rows> {
    await store.transact((tx) => {
      for (const row of put) tx.prices.put(row);
      if (remove !== undefined) tx.prices.delete(remove);
    });
    const options = { keep: ['prices', 'projection:totals'] };
    if (erase !== undefined) await store.erase({ table: 'prices', key: erase }, options);
    if (eraseNote !== undefined)
      await store.erase({ table: 'prices', key: eraseNote }, { ...options, fields: { note: 'erased' } });
    return store.read((db) => ({ prices: [...db.prices.scan()], totals: [...db.totals.scan()] }));
  }

  const server = createServer((request, response) => {
    void buffer(request).then(async (body) => response.end(serialize(await write(deserialize(body) as Write))));
  }).listen(Number(process.env['PORT']), '127.0.0.1', () => console.log('listening'));
  process.once('SIGTERM', () => server.close());
}
