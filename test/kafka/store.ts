// The application whose store the recipe imports. Each request writes, and is answered with all rows.

import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';

import { openPrices, type Price } from '../support/stores/priced-releases.js';

export interface Write {
  readonly put?: readonly Price[];
  readonly remove?: string;
  readonly erase?: string;
}

export const store = await openPrices(process.env['DATA_DIR']!, Number(process.env['RELEASE']));

async function write({ put = [], remove, erase }: Write): Promise<string> {
  await store.transact((tx) => {
    for (const row of put) tx.prices.put(row);
    if (remove !== undefined) tx.prices.delete(remove);
  });
  if (erase !== undefined) await store.erase({ table: 'prices', key: erase });
  return JSON.stringify(store.read((db) => [...db.prices.scan()]));
}

const server = createServer((request, response) => {
  void json(request).then(async (body) => response.end(await write(body as Write)));
}).listen(Number(process.env['PORT']), '127.0.0.1', () => console.log('listening'));
process.once('SIGTERM', () => server.close());
