import { openStore } from 'memoir';
import { postgresLog } from 'memoir/log/postgres';
import { expect, it, onTestFinished } from 'vitest';

import { memoir, valuesIn } from '../../../cli/test/support/memoir.js';
import { modulePath } from '../../../cli/test/support/recorded-store.js';
import { PostgresServer, sql } from '../../support/databases/postgres-server.js';
import { events, sender, tables } from '../../support/servers/recorded-shop.js';

it('replays commands that read old streams from PostgreSQL, with a role that may only select', async () => {
  const server = await PostgresServer.start();
  onTestFinished(() => server.stop());
  await sql(
    server.url,
    `create role reader login password 'secret'; alter default privileges grant select on tables to reader`,
  );
  const log = postgresLog({ connectionString: server.url, name: 'shop', writers: 'many' });
  await using store = await openStore({ tables, events, log, keep: { batches: 2 }, retain: 'all' });
  const send = sender(store);
  await send('open', 'a');
  for (let i = 0; i < 10; i++) {
    await send('add', { id: 'a', amount: i });
    await send('add', { id: 'a', amount: -1000 });
    await send('order', `item ${i}`);
    await send('statement', 'a');
  }
  const args = ['--log', 'shop', '--definitions', modulePath, '--from', '22', '--json'];
  const ended = await memoir('replay', server.urlOf('reader', 'secret'), ...args);
  expect(valuesIn(ended)).toMatchObject([{ differences: [], merged: [], counts: { replayed: 20 } }]);
  expect(ended).toMatchObject({ code: 0, err: '' });
});
