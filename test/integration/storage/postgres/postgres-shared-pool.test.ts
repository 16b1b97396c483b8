/** Many logs on one pool. */
import { setTimeout as sleep } from 'node:timers/promises';

import * as t from 'io-ts';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import { effects, openStore, schedule, table } from '../../../../src/entries/index.js';
import { postgresLog } from '../../../../src/entries/log-postgres.js';
import { PostgresBlockStore } from '../../../../src/storage/postgres/postgres-block-store.js';
import { channelOf, tablesIn } from '../../../../src/storage/postgres/postgres-tables.js';
import { LossyProxy } from '../../../support/databases/lossy-proxy.js';
import { PgBouncer, PostgresServer, sql } from '../../../support/databases/postgres-server.js';
import { blocksOf, bytesOf, fill, filled, textOf } from '../../../support/logs/block-store-contract.js';

let server: PostgresServer;
beforeAll(async () => void (server = await PostgresServer.start()), 120_000);
afterAll(() => server.stop());

const SOON = { timeout: 20_000 };
const LISTENERS = "from pg_stat_activity where query ~ '^(un)?listen '";

const tables = { notes: table(t.strict({ id: t.string, until: t.number }), { primaryKey: 'id', expires: 'until' }) };
const events = { Due: t.strict({}) };
const reminders = effects({ name: 'reminders', events, on: { Due: () => undefined } });

function createPool(connectionString = server.url, max = 3): pg.Pool {
  const pool = new pg.Pool({ connectionString, max, idleTimeoutMillis: 0 });
  onTestFinished(() => pool.end());
  return pool;
}

/** Returns a function that counts the statements since. */
function countStatements(): (pattern?: RegExp) => number {
  const spy = vi.spyOn(pg.Client.prototype, 'query').mockClear();
  onTestFinished(() => spy.mockRestore());
  return (pattern = /./) => spy.mock.calls.filter(([query]) => pattern.test(JSON.stringify(query))).length;
}

function many<A>(prefix: string, count: number, create: (name: string) => Promise<A>): Promise<A[]> {
  return Promise.all(Array.from({ length: count }, (_, i) => create(`${prefix} "{${i}}", \\`)));
}

async function open(pool: pg.Pool, name: string) {
  const errors: unknown[] = [];
  const log = postgresLog({ pool, name });
  const store = await openStore({
    tables,
    events,
    effects: [reminders],
    environment: 'test',
    log,
    onError: (error) => errors.push(error),
  });
  onTestFinished(() => store.close());
  const add = (id: string) =>
    store.transact((tx) => {
      tx.notes.insert({ id, until: tx.at + 3_600_000 });
      schedule(tx, 'Due', {}, { at: tx.at + 3_600_000 });
    });
  return { name, store, errors, add };
}

/** Logs with one block each. */
function connect(pool: pg.Pool, prefix: string, count: number): Promise<PostgresBlockStore[]> {
  return many(prefix, count, async (name) => {
    const store = await PostgresBlockStore.open({ pool, name });
    onTestFinished(() => store.close());
    await store.append(1, bytesOf('block 1'));
    return store;
  });
}

async function session(): Promise<pg.Client> {
  const client = new pg.Client({ connectionString: server.url });
  onTestFinished(() => client.end());
  await client.connect();
  return client;
}

describe('idle stores', () => {
  it('share one LISTEN connection and two statements a second, and clean up on close', async () => {
    const pool = createPool();
    const all = await many('idle', 30, (name) => open(pool, name));
    await Promise.all(all.map(({ add }) => add('a')));
    const heartbeats = async () =>
      (await sql(server.url, "select value::text from memoir_values where name like 'heartbeats/%'")).flat();
    await expect.poll(heartbeats, SOON).toHaveLength(30);
    expect([await sql(server.url, `select 1 ${LISTENERS}`), pool.listenerCount('error')]).toEqual([[[1]], 1]);
    const before = await heartbeats();
    const count = countStatements();
    const start = performance.now();
    await sleep(3000);
    const seconds = Math.round((performance.now() - start) / 1000);
    expect(count()).toBeLessThanOrEqual(4 + 2 * seconds);
    await expect.poll(async () => new Set([...before, ...(await heartbeats())]).size, SOON).toBe(60);
    await Promise.all(all.map(({ store }) => store.close()));
    await server.until(`not exists (select ${LISTENERS})`);
    expect([await heartbeats(), pool.listenerCount('error'), all.flatMap(({ errors }) => errors)]).toEqual([[], 0, []]);
    const atEnd = count();
    await sleep(1100);
    expect(count()).toBe(atEnd);
  });

  it.each([false, true])('follow another process, and detect lost blocks (behind PgBouncer: %s)', async (isPooled) => {
    const bouncer = isPooled ? await PgBouncer.start(server) : undefined;
    onTestFinished(() => bouncer?.stop());
    const [own, other] = [createPool(bouncer?.url), createPool(bouncer?.url)];
    const writers = await many(`follow ${isPooled}`, 5, (name) => open(own, name));
    const readers = await many(`follow ${isPooled}`, 5, (name) => open(other, name));
    await Promise.all(writers.map(({ add }) => add('a')));
    const hasNote = () => readers.map(({ store }) => store.now().notes.get('a') !== undefined);
    await expect.poll(hasNote, SOON).not.toContain(false);
    await sql(server.url, 'delete from memoir_blocks where log = $1 and index > 1', [writers[1]!.name]);
    await expect.poll(hasNote, SOON).toEqual([true, false, true, true, true]);
  });
});

it('opens a small store again with one read and one append', async () => {
  const pool = createPool();
  await connect(pool, 'stays open', 1);
  const first = await open(pool, 'again');
  await first.add('a');
  await first.store.saveSnapshot();
  await first.add('b');
  await first.store.close();
  const count = countStatements();
  const { store } = await open(pool, 'again');
  // Following has begun, too.
  expect(count()).toBeLessThanOrEqual(8);
  expect([count(/current_setting\('fsync'/), [...store.now().notes.scan()].length]).toEqual([0, 2]);
});

it('reads blocks and values that exceed the limits of a preload or a grouped read', async () => {
  const [store, other] = await connect(createPool(), 'large', 2);
  const large = 'x'.repeat(300_000);
  await Promise.all([store!.append(2, bytesOf(large)), store!.put('large', bytesOf(large))]);
  await Promise.all(Array.from({ length: 250 }, (_, i) => store!.put(`small/${i}`, bytesOf(`${i}`))));
  for (const [read, expected] of [
    [() => blocksOf(store!.read(1, 2)), ['block 1', large]],
    [async () => (await store!.list('small/')).length, 250],
    [() => store!.get('small/99'), bytesOf('99')],
    [() => Promise.all([store!.get('large').then((bytes) => textOf(bytes!)), other!.get('large')]), [large, undefined]],
  ] as const) {
    await store!.preload();
    expect(await read()).toEqual(expected);
  }
});

describe('appends that wait', () => {
  it('share a statement, and are announced on the channel of each log', async () => {
    const all = await connect(createPool(), 'group', 20);
    const listener = await session();
    const heard: string[] = [];
    listener.on('notification', ({ channel }) => heard.push(channel));
    const channels = await many('group', 20, (name) => Promise.resolve(channelOf(tablesIn('public'), name)));
    await listener.query(channels.map((channel) => `listen ${channel}`).join(';'));
    const count = countStatements();
    await Promise.all(all.map((store) => fill(store, 2, 2)));
    expect(count()).toBe(1);
    await expect.poll(() => heard, SOON).toEqual(channels);
    await Promise.all(all.map((store) => store.append(3, new Uint8Array(100_000))));
    expect(count()).toBe(3);
  });

  it('have their own checks and outcomes', async () => {
    const [a, b, c, d, e] = await connect(createPool(), 'checks', 5);
    const [prefix, timeline] = [bytesOf('block 1'), await a!.timeline()];
    await fill(e!, 3, 2);
    await e!.truncate(3);
    const outcomes = await Promise.allSettled([
      a!.append(2, bytesOf('first'), { prefix, timeline }),
      a!.append(2, bytesOf('second'), { prefix, timeline }),
      b!.append(2, prefix, { prefix: bytesOf('another'), timeline }),
      c!.append(2, prefix, { prefix, timeline: 'another' }),
      d!.append(3, prefix),
      e!.append(2, prefix),
    ]);
    const codes = ['LineageChanged', 'LineageChanged', 'LogRefused', 'OffsetCompacted'];
    expect(outcomes).toMatchObject([
      { value: undefined },
      { value: bytesOf('first') },
      ...codes.map((code) => ({ reason: { code } })),
    ]);
    const matches = [timeline, 'another'].map((one) => b!.matches(1, { prefix, timeline: one }));
    expect(await Promise.all(matches)).toEqual([true, false]);
  });

  it('do not fail because the server refuses one of them', async () => {
    const all = await connect(createPool(), 'refused', 3);
    await sql(server.url, "alter table memoir_blocks add check (block <> 'refused 1')");
    const outcomes = await Promise.allSettled(all.map((store, i) => store.append(2, bytesOf(`refused ${i}`))));
    expect(outcomes).toMatchObject([{ value: undefined }, { reason: { code: 'LogRefused' } }, { value: undefined }]);
  });

  it.each([true, false])(
    'are stored once if the connection is lost (the server has got them: %s)',
    async (isForwarded) => {
      const proxy = await LossyProxy.start(server.url);
      onTestFinished(() => proxy.stop());
      const pool = createPool(server.url.replace(`:${server.port}/`, `:${proxy.port}/`)).on('error', () => undefined);
      const all = await connect(pool, `lost ${isForwarded}`, 5);
      await Promise.all([proxy.lose('block 2', isForwarded), ...all.map((store) => fill(store, 3, 2))]);
      for (const store of all) expect(await blocksOf(store.read(1, 3))).toEqual(filled(1, 3));
    },
  );

  it('have an unknown outcome only for a log that is closed meanwhile', async () => {
    const [closed, other] = await connect(createPool(), 'closed', 2);
    const locker = await session();
    await locker.query('begin; lock memoir_blocks');
    const outcomes = Promise.allSettled([fill(closed!, 2, 2), fill(other!, 2, 2)]);
    await server.until('exists (select from pg_locks where not granted)');
    await closed!.close();
    await locker.query('commit');
    expect(await outcomes).toMatchObject([{ reason: { code: 'OutcomeUnknown' } }, { status: 'fulfilled' }]);
  });

  it('do not deadlock if two processes send them in opposite orders, and one wins per log', async () => {
    const [one, other] = [await connect(createPool(), 'race', 30), await connect(createPool(), 'race', 30)];
    for (let index = 2; index < 20; index++) {
      const append = (store: PostgresBlockStore, i: number) => store.append(index, bytesOf(`${i}`));
      const found = await Promise.all([...one, ...other.toReversed()].map(append));
      expect(found.filter((block) => block === undefined)).toHaveLength(30);
    }
    expect(await sql(server.url, 'select sum(deadlocks)::int from pg_stat_database')).toEqual([[0]]);
  });

  it('go on while more logs are locked than the pool has connections', async () => {
    const pool = createPool(server.url, 2);
    const [locked, free] = [await connect(pool, 'locked', 6), await connect(pool, 'free', 3)];
    const write = (store: PostgresBlockStore, index: number) =>
      Promise.all([fill(store, index, index), store.put('value', bytesOf(`${index}`))]);
    await Promise.all([...locked, ...free].map((store) => write(store, 2)));
    const eraser = await session();
    await eraser.query(`begin;
      insert into memoir_blocks select log, 3, 'erasure' from memoir_blocks
        where log like 'locked%' and index = 2 for key share;
      delete from memoir_values where log like 'locked%'`);
    const waiting = Promise.all(locked.map((store) => write(store, 3)));
    // If each attempt held a connection for two seconds, the test would time out.
    for (let index = 3; index < 60; index++) await Promise.all(free.map((store) => write(store, index)));
    await eraser.query('rollback');
    await waiting;
    for (const store of locked) expect(await store.get('value')).toEqual(bytesOf('3'));
  });
});

it('goes on with all stores, their heartbeats and the listener after a crash of the server', async () => {
  const pool = createPool();
  const all = await many('crash', 45, (name) => open(pool, name));
  const writing = all.map(async ({ add, store }) => {
    for (let i = 0; i < 10; i++) await add(`${i}`);
    return [...store.now().notes.scan()].length;
  });
  await all[0]!.store.waitFor(3);
  await server.kill();
  await sleep(1100);
  await server.restart();
  expect(await Promise.all(writing)).toEqual(all.map(() => 10));
  const heartbeats = "from memoir_values where log like 'crash%' and name like 'heartbeats/%'";
  await sql(server.url, `delete ${heartbeats}`);
  await server.until(`(select count(*) ${heartbeats}) = 45 and exists (select ${LISTENERS})`);
  expect(all.flatMap(({ errors }) => errors)).toEqual([]);
});
