import { expect, it, onTestFinished } from 'vitest';

import { connect } from '../../../../src/entries/client.js';
import { openStore } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { queryOn } from '../../../../src/entries/query.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { watch } from '../../../support/servers/synced-desk.js';
import { orders, spent } from '../../../support/stores/online-rebuilds.js';

it('keeps a query loading while its projection is stale, and the others live', async () => {
  const medium = new BlockMedium();
  const log = sharedLog(() => Promise.resolve(medium.openErasable()), {
    name: 'test',
    writers: 'many',
    takeoverMs: 300,
  });
  const open = (version: number) =>
    openStore({
      tables: { orders, ...sessionTables() },
      projections: [spent(version)] as unknown as [],
      log,
      retain: 'all',
    });
  await using store = await open(1);
  await store.transact((tx) => tx.orders.insert({ id: 1, buyer: 'ada', cents: 1 }));

  const user = { id: 'ada' };
  const access = { orders: { read: true }, spent: { read: true } } as const;
  const handler = serve(store, { access, authenticate: () => ({ user }) });
  let requests = 0;
  const fetch = (url: string, init: RequestInit) => {
    requests++;
    return handler(new Request(url, init));
  };
  const tables = { orders, spent: spent(1).tables['spent']! };
  const client = connect({ url: 'http://shop.test', tables, commands: {}, user, fetch });
  onTestFinished(() => client.close().then(() => handler.close()));
  const other = watch(client.live(queryOn(tables)('orders')));
  const soon = <A>(read: () => A) => expect.poll(read, { timeout: 10_000 });
  await soon(() => other.last().value).toHaveLength(1);

  const before = requests;
  await using newer = await open(2);
  await store.sync();
  const derived = watch(client.live(queryOn(tables)('spent')));
  await soon(() => requests).toBeGreaterThan(before + 1);
  await newer.transact((tx) => tx.orders.insert({ id: 2, buyer: 'ada', cents: 2 }));
  await soon(() => other.last().value).toHaveLength(2);
  expect([derived.error, derived.last()]).toEqual([undefined, { value: [], isLoading: true }]);

  await newer.close();
  await soon(() => derived.last()).toEqual({ value: [{ buyer: 'ada', cents: 3 }], isLoading: false });
});
