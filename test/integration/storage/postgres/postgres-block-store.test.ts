import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';

import { postgresLog } from '../../../../src/entries/log-postgres.js';
import { PostgresBlockStore } from '../../../../src/storage/postgres/postgres-block-store.js';
import { blockStoreContract, blocksOf, bytesOf, fill, filled } from '../../../support/logs/block-store-contract.js';
import { testByteLog } from '../../../support/logs/byte-log-contract.js';
import { lostConnections } from '../../../support/databases/lost-connections.js';
import { PgBouncer, PostgresServer, sql } from '../../../support/databases/postgres-server.js';
import { sharedErasure } from '../../../support/sharing/shared-erasure.js';

let server: PostgresServer;
let bouncer: PgBouncer;
let pool: pg.Pool;
beforeAll(async () => {
  server = await PostgresServer.start();
  bouncer = await PgBouncer.start(server);
  // A program's pool may parse values in its own way, and have other defaults.
  const types = { getTypeParser: () => () => 'parsed' } as pg.CustomTypesConfig;
  const options = '-c bytea_output=escape -c default_transaction_isolation=serializable';
  pool = new pg.Pool({ connectionString: server.url, max: 1, types, options });
});
afterAll(async () => {
  await pool.end();
  await Promise.all([bouncer.stop(), server.stop()]);
});

let logs = 0;

const ways = [
  ['directly', () => ({ connectionString: server.url })],
  ['behind PgBouncer in transaction mode', () => ({ connectionString: bouncer.url })],
  ['with a pool of one connection', () => ({ pool })],
] as const;

describe.each(ways)('PostgreSQL, %s,', (_, connection) => {
  const open = (name: string, timeoutMs?: number) =>
    PostgresBlockStore.open({ ...connection(), name, ...(timeoutMs !== undefined && { timeoutMs: 5 * timeoutMs }) });

  blockStoreContract('it', () => Promise.resolve({ open }));

  testByteLog('keeps the contract of a log', {
    secondWriter: 'fence',
    create() {
      const log = postgresLog({ ...connection(), name: `byte-log-${++logs}` });
      return Promise.resolve({ open: () => log.open() });
    },
  });
});

// What works in these two ways also does directly.
describe.each(ways.slice(1))('erasure in PostgreSQL, %s,', (_, connection) => {
  sharedErasure(() => {
    const name = `erased-${++logs}`;
    const text =
      'select block from memoir_blocks where log = $1 union all select value from memoir_values where log = $1';
    const content = async () => (await sql(server.url, text, [name])).flat().map(String).join();
    return { connect: () => PostgresBlockStore.open({ ...connection(), name }), content };
  });
});

lostConnections({
  cluster: () => ({ urls: [server.url] }),
  open: (name, { port }) =>
    PostgresBlockStore.open({ name, connectionString: server.url.replace(/:\d+\//, `:${port}/`) }),
  encode: (block) => block,
});

async function connect(name: string, connectionString = server.url) {
  const store = await PostgresBlockStore.open({ name, connectionString });
  onTestFinished(() => store.close());
  return store;
}

const LISTENERS = "from pg_stat_activity where query like 'listen %'";

it('listens for appends, and again after its connection is lost', async () => {
  const [writer, reader] = [await connect('listens'), await connect('listens')];
  const following = blocksOf(reader.follow(1, new AbortController().signal), 40);
  await server.until(`exists (select ${LISTENERS})`);
  await fill(writer, 20);
  await sql(server.url, `select pg_terminate_backend(pid, 5000) ${LISTENERS}`);
  await fill(writer, 30, 21);
  await server.until(`exists (select ${LISTENERS})`);
  await fill(writer, 40, 31);
  expect(await following).toEqual(filled(1, 40));
});

it('is woken by a notification, long before it would poll', async () => {
  const [writer, reader] = [await connect('woken'), await connect('woken')];
  const blocks = reader.follow(1, new AbortController().signal);
  const first = blocks.next();
  await server.until(`exists (select ${LISTENERS})`);
  await fill(writer, 1);
  await first;
  // Without notifications, each block would take a second, and the test would time out.
  for (let index = 2; index <= 100; index++) await Promise.all([blocks.next(), fill(writer, index, index)]);
});

it('leaves no LISTEN on the sessions of PgBouncer', async () => {
  const store = await connect('pooled', bouncer.url);
  const following = blocksOf(store.follow(1, new AbortController().signal), 30);
  await fill(await connect('pooled'), 30);
  expect(await following).toEqual(filled(1, 30));
  for (let i = 0; i < 6; i++) expect(await sql(bouncer.url, 'select pg_listening_channels()')).toEqual([]);
});

it('reads blocks across several pages, and deletes blocks across several statements', async () => {
  const store = await connect('long');
  await sql(
    server.url,
    "insert into memoir_blocks select 'long', i, convert_to('block ' || i, 'UTF8') from generate_series(1, 2500) i",
  );
  expect(await blocksOf(store.read(1, 2500))).toEqual(filled(1, 2500));
  expect(await blocksOf(store.follow(1, new AbortController().signal), 2500)).toEqual(filled(1, 2500));
  await store.truncate(2400);
  expect(await store.range()).toEqual({ first: 2400, last: 2500 });
  await sql(server.url, "delete from memoir_blocks where log = 'long' and index = 2450");
  await expect(blocksOf(store.read(2400, 2500))).rejects.toMatchObject({ code: 'Damaged' });
});

it('commits all writes of a transaction or none, also when its connection is lost', async () => {
  const store = await connect('atomic');
  await fill(store, 2);
  await store.put('staged', bytesOf('replaced'));
  let runs = 0;
  await store.transaction(async (tx) => {
    expect(await tx.append(3, bytesOf('block 3'))).toBe(undefined);
    await tx.replace(new Map([[1, 'staged']]));
    expect([await blocksOf(store.read(1, 2)), await store.list('')]).toEqual([filled(1, 2), ['staged']]);
    if (++runs > 1) return;
    await sql(
      server.url,
      "select pg_terminate_backend(pid, 5000) from pg_stat_activity where state = 'idle in transaction'",
    );
  });
  expect([runs, await blocksOf(store.read(1, 3)), await store.list('')]).toEqual([
    2,
    ['replaced', ...filled(2, 3)],
    [],
  ]);
});
