/** Nothing waits for a connection while it holds one of the same pool. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';

import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import { createStore, effects, openStore } from '../../../../src/entries/index.js';
import { postgresLog } from '../../../../src/entries/log-postgres.js';
import { mirror } from '../../../../src/entries/mirror.js';
import { postgresLogs } from '../../../../src/entries/stores-postgres.js';
import { openStores } from '../../../../src/entries/stores.js';
import { PostgresServer, sql } from '../../../support/databases/postgres-server.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { pay } from '../../../support/mirror/bank-stores.js';
import { ALL, bank } from '../../../support/mirror/bank.js';
import { readNamedUpTo } from '../../../support/stores/named-reader.js';
import { eraseAsAdvised } from '../../../support/stores/erase-as-advised.js';

let server: PostgresServer;
beforeAll(async () => void (server = await PostgresServer.start()), 120_000);
afterAll(() => server.stop());

/** Most batches are only in PostgreSQL once the store is opened again. */
const SHORT_WINDOW = { ...bank, keep: { batches: 2 }, retain: 'all', environment: 'test' } as const;
const PAYMENTS = 8;

function closing<A extends { close(): Promise<void> }>(resource: A): A {
  onTestFinished(() => resource.close());
  return resource;
}

function createPool(max: number): pg.Pool {
  const pool = new pg.Pool({ connectionString: server.url, max });
  onTestFinished(() => pool.end());
  return pool;
}

/** Adds payments to a log, and opens it from a snapshot. */
async function reopened(pool: pg.Pool, name: string) {
  const open = () => openStore({ ...SHORT_WINDOW, log: postgresLog({ pool, name, writers: 'many' }) });
  {
    await using store = await open();
    for (let i = 0; i < PAYMENTS; i++) await store.transact(pay(`user-${i}`));
    await store.saveSnapshot();
  }
  return closing(await open());
}

const countOf = async (rows: string) => Number(await sql(server.url, `select count(*) from ${rows}`));

describe.each([
  ['one tenant on a pool of one', 1],
  ['ten tenants on a pool of ten', 10],
])('%s', (_, count) => {
  const eachTenant = (work: (name: string, i: number) => Promise<void>) =>
    Promise.all(Array.from({ length: count }, (_item, i) => work(randomUUID(), i)));

  it('can mirror old batches, catch up and follow an erasure, on the pool of the log', async () => {
    const postgres = createPool(count);
    const schema = randomUUID();
    const names = Array.from({ length: count }, () => randomUUID());
    // First a comparison, then batches from the stored position.
    for (const round of [1, 2]) {
      const stores = await Promise.all(names.map((name) => reopened(postgres, name)));
      await eachTenant(async (_name, i) => {
        await using store = stores[i]!;
        await using copy = mirror(store, { ...ALL, postgres, schema, name: `t${i}`, prefix: `t${i}` });
        await copy.sync();
        expect(await countOf(`"${schema}"."t${i}Paid"`)).toBe(round * PAYMENTS);
        await Promise.all([eraseAsAdvised(store, { table: 'users', key: 'user-0' }), copy.sync()]);
        await copy.sync();
        expect(await countOf(`"${schema}".t${i}users`)).toBe(PAYMENTS - 1);
      });
    }
  });

  it('can deliver effects, follow by name, erase, compact and restore', async () => {
    const pool = createPool(count);
    const errors: unknown[] = [];
    await eachTenant(async (name) => {
      await (await reopened(pool, name)).close();
      let delivered = 0;
      const receipts = effects({ name: 'receipts', events: bank.events, on: { Paid: () => void delivered++ } });
      const options = { ...SHORT_WINDOW, effects: [receipts], onError: (error: unknown) => errors.push(error) };
      await using store = await openStore({ ...options, log: postgresLog({ pool, name, writers: 'many' }) });
      await store.transact(pay('ada'));
      await expect.poll(() => delivered).toBe(1);
      await readNamedUpTo(store, { name: 'audit', from: 1 }, PAYMENTS);
      await store.removeConsumer('audit');
      await Promise.all([eraseAsAdvised(store, { table: 'users', key: 'user-0' }), store.transact(pay('bob'))]);
      await store.saveSnapshot();
      store.compact(store.head);
      await store.restore(await store.snapshot().toBytes());
      expect(store.read((db) => db.users.count())).toBe(PAYMENTS + 1);
    });
    expect(errors).toEqual([]);
  });

  it('can be created, copied, visited and deleted in a catalog', async () => {
    const logs = postgresLogs({ pool: createPool(count), name: randomUUID() });
    await using stores = await openStores({ ...SHORT_WINDOW, logs });
    await eachTenant(async (name) => {
      await stores.use(name, (store) => store.transact(pay('ada')), { create: true });
      const dir = join(testFolder(), 'copy');
      await Promise.all([stores.export(name, dir), stores.use(name, (store) => store.transact(pay('ada')))]);
      await stores.import(`copy of ${name}`, dir);
      await stores.delete(name);
    });
    const sizes: number[] = [];
    await stores.forEach((store) => sizes.push(store.read((db) => db.users.count())));
    expect(sizes).toEqual(Array.from({ length: count }, () => 1));
  });
});

describe('mirrors on the pool of a log', () => {
  it('share four more connections, which are set up as those of the pool, and close with the last mirror', async () => {
    class AppPool extends pg.Pool {
      constructor(application: string) {
        super({ host: '127.0.0.1', port: server.port, database: 'postgres', user: 'memoir', password: 'secret' });
        this.on('connect', (client) => void client.query(`set application_name = ${application}`));
      }
    }
    const postgres = new AppPool('reports');
    onTestFinished(() => postgres.end());
    const store = await reopened(postgres, randomUUID());
    const copies = Array.from({ length: 8 }, () => closing(mirror(store, { ...ALL, postgres, schema: randomUUID() })));
    const beside = async () =>
      (await countOf("pg_stat_activity where application_name = 'reports'")) - postgres.totalCount;
    await Promise.all(copies.map((copy) => copy.sync()));
    await expect.poll(beside).toBe(4);
    await Promise.all(copies.slice(1).map((copy) => copy.close()));
    await copies[0]!.sync();
    await copies[0]!.close();
    await expect.poll(beside).toBe(0);
  });

  /** A pool of one connection that a log has used, and a function that starts a mirror on it. */
  async function onUsedPool() {
    const postgres = new pg.Pool({ connectionString: server.url, max: 1, maxUses: 1 });
    onTestFinished(() => (postgres.ending ? undefined : postgres.end()));
    await (await openStore({ ...bank, log: postgresLog({ pool: postgres, name: randomUUID() }) })).close();
    const errors: unknown[] = [];
    const start = (timeoutMs = 30_000, onError = (error: unknown): unknown => errors.push(error)) => {
      const store = createStore({ ...bank, onError });
      return closing(mirror(store, { tables: ['users'], postgres, schema: randomUUID(), timeoutMs }));
    };
    return { postgres, start, errors };
  }

  it('work if it is a proxy for a pool', async () => {
    const real = createPool(1);
    const get = (_: object, key: keyof pg.Pool) => (typeof real[key] === 'function' ? real[key].bind(real) : real[key]);
    const postgres = new Proxy({}, { get }) as pg.Pool;
    await using store = await openStore({
      ...bank,
      environment: 'test',
      log: postgresLog({ pool: postgres, name: randomUUID() }),
    });
    await expect(
      closing(mirror(store, { tables: ['users'], postgres, schema: randomUUID() })).sync(),
    ).resolves.not.toThrow();
  });

  it('wait for a connection longer than the timeouts of the pool and of other mirrors', async () => {
    const { postgres, start, errors } = await onUsedPool();
    postgres.options.connectionTimeoutMillis = 500;
    // Its own renewals of the lease may time out.
    await start(500, () => undefined).sync();
    postgres.once('connect', (client) => void client.query('select pg_sleep(0.7)'));
    await Promise.all([start().sync(), start().sync()]);
    expect(errors).toEqual([]);
  });

  it('connect with its current options and hooks, within its time limit', async () => {
    const { postgres, start } = await onUsedPool();
    await start().sync();
    const onConnect = vi.fn();
    Object.assign(postgres.options, { application_name: 'rotated', onConnect });
    await start().sync();
    expect(onConnect.mock.lastCall).toMatchObject([{ connectionParameters: { application_name: 'rotated' } }]);
    const silent = createServer((socket) => socket.resume()).listen(0, '127.0.0.1');
    onTestFinished(() => void silent.close());
    await once(silent, 'listening');
    const connectionString = `postgres://127.0.0.1:${(silent.address() as AddressInfo).port}`;
    Object.assign(postgres.options, { connectionString, connectionTimeoutMillis: 50 });
    await expect(start().sync()).rejects.toThrow(/timeout expired/);
  });

  it('emit all connection events on that pool, and get no connection after it has ended', async () => {
    const { postgres, start } = await onUsedPool();
    await start().sync();
    postgres.options.maxUses = Infinity;
    const events = ['connect', 'acquire', 'release', 'error', 'remove'] as const;
    const heard = new Set<string>();
    for (const event of events) postgres.on(event, () => heard.add(event));
    postgres.options.application_name = 'doomed';
    await start().sync();
    await sql(server.url, "select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'doomed'");
    await expect.poll(() => heard).toEqual(new Set(events));
    await postgres.end();
    await expect(start().sync()).rejects.toThrow(/after calling end/);
  });

  it('add only two error listeners to the pool, together with its logs', async () => {
    const postgres = createPool(3);
    const stores = await Promise.all(Array.from({ length: 12 }, () => reopened(postgres, randomUUID())));
    const copies = stores.map((store) => closing(mirror(store, { ...ALL, postgres, schema: randomUUID() })));
    expect(postgres.listenerCount('error')).toBe(2);
    await Promise.all([...copies.slice(1), ...stores.slice(1)].map((one) => one.close()));
    expect(postgres.listenerCount('error')).toBe(2);
    await Promise.all([copies[0]!.close(), stores[0]!.close()]);
    expect(postgres.listenerCount('error')).toBe(0);
  });
});
