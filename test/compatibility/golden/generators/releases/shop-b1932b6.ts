/** Writes the folder `shop-b1932b6` to the path that it is given, in a checkout of 0.8. */
import * as t from 'io-ts';

import { effects, openStore, table } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';

const Order = t.intersection([t.type({ id: t.number }), t.partial({ note: t.string })]);
const events = { Placed: t.strict({ id: t.number }) };

/** The options of a program without an edition. Its `keep` is small, but its log retains everything. */
export const shop = (onPlaced: (id: number) => void) => ({
  tables: { orders: table(Order, { primaryKey: 'id' }) },
  events,
  effects: [effects({ name: 'mails', events, on: { Placed: ({ data }) => Promise.resolve(onPlaced(data.id)) } })],
  environment: 'production',
  keep: { batches: 2 },
});

if (process.argv[1] === import.meta.filename) {
  const log = fileLog({ dir: process.argv[2]!, segmentBytes: 1 });
  await using store = await openStore({ ...shop(() => undefined), retain: 'all', log });
  for (const id of [1, 2, 3]) await store.transact((tx) => tx.orders.insert({ id, note: 'gift' }));
  await store.transact((tx) => tx.orders.update(1, { note: undefined }));
  await store.saveSnapshot();
}
