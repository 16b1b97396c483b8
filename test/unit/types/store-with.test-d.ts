import { expectTypeOf, it } from 'vitest';
import * as z from 'zod';

import { count, groupBy } from '../../../src/entries/folds.js';
import {
  createStore,
  openStore,
  readAt,
  table,
  type Store,
  type StoreWith,
  type ViewOf,
} from '../../../src/entries/index.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { postgresLog } from '../../../src/entries/log-postgres.js';
import { sessionTables } from '../../../src/entries/server.js';

const Order = z.object({ id: z.string(), customer: z.string() });
const tables = { orders: table(Order, { primaryKey: 'id', indexes: { byCustomer: ['customer'] } }) };
const events = { Placed: z.object({ id: z.string() }), Paid: z.object({ cents: z.int() }) };
const totals = groupBy({ name: 'totals', of: tables, by: ['customer'], measures: { orders: count() } });
const definitions = {
  tables: { ...tables, ...sessionTables() },
  events,
  projections: [totals],
} as const;

declare function needsTables(store: StoreWith<typeof tables>): void;
declare function needsEvents(store: StoreWith<typeof tables, typeof events>): void;
declare function needsSync(store: StoreWith<typeof tables, typeof events, false>): void;

it('every writable store with further tables, projections and events is a StoreWith', async () => {
  const inMemory = createStore(definitions);
  const inFolder = await openStore({ ...definitions, log: fileLog({ dir: 'data' }) });
  const inSyncFolder = await openStore({ ...definitions, log: fileLog({ dir: 'data' }), sync: true });
  const shared = await openStore({ ...definitions, log: postgresLog({ name: 'shop' }) });
  const fork = await inFolder.fork();
  for (const store of [inMemory, inFolder, inSyncFolder, shared, fork] as const) {
    needsTables(store);
    needsEvents(store);
  }
  needsTables(createStore({ tables }));
  needsSync(inMemory);
  // @ts-expect-error its reads of the past return promises
  needsSync(inSyncFolder);
  // @ts-expect-error its transactions return promises
  needsSync(inFolder);
});

it('a store that lacks a table, a field or an event type is refused', () => {
  // @ts-expect-error it has no orders
  needsTables(createStore({ tables: sessionTables() }));
  const orders = table(z.object({ id: z.string() }), { primaryKey: 'id' });
  // @ts-expect-error its orders have no customer
  needsTables(createStore({ tables: { orders } }));
  // @ts-expect-error it has no events
  needsEvents(createStore({ tables }));
});

it('a Store still promises that its batches have no other tables', () => {
  expectTypeOf(createStore({ tables, projections: [totals] })).not.toExtend<Store<typeof tables>>();
});

it('reads and writes have types, and the changes of a result may be of any table', async () => {
  const store: StoreWith<typeof tables, typeof events> = createStore(definitions);
  expectTypeOf(store.read((db) => db.orders.get('o1')?.customer)).toEqualTypeOf<string | undefined>();
  const { result, changes } = await store.transact((tx) => tx.emit('Placed', { id: 'o1' }).data.id);
  expectTypeOf(result).toEqualTypeOf<string>();
  expectTypeOf(changes[0]?.table).toEqualTypeOf<string | undefined>();
  expectTypeOf((await store.transactAsync((tx) => tx.orders.size)).result).toEqualTypeOf<number>();
  expectTypeOf(await readAt(store, 1, (db) => db.orders.get('o1')?.customer)).toEqualTypeOf<string | undefined>();
  expectTypeOf(store.read((db: ViewOf<typeof store>) => db.orders.get('o1')?.id)).toEqualTypeOf<string | undefined>();
  const undone = await store.undo(await store.transact((tx) => tx.orders.delete('o1')), {
    compensate: (tx) => tx.emit('Paid', { cents: -1 }).data.cents,
  });
  expectTypeOf(undone.result).toEqualTypeOf<number | undefined>();
  // @ts-expect-error the function has not asked for this table
  store.read((db) => db.totals);
});
