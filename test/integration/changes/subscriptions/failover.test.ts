import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import * as z from 'zod';

import { memoir, valuesIn } from '../../../../cli/test/support/memoir.js';
import { changeConsumer } from '../../../../src/entries/control.js';
import { openStore, table, type MemoirError } from '../../../../src/entries/index.js';
import { postgresLog } from '../../../../src/entries/log-postgres.js';
import { PostgresServer, sql } from '../../../support/databases/postgres-server.js';
import { subscribe } from '../../../support/stores/subscribers.js';

const tables = { orders: table(z.object({ id: z.string() }), { primaryKey: 'id' }) };
const events = { Paid: z.object({}) };
const PAID = { events: ['Paid'] };
const BROKER = { ...PAID, name: 'broker', from: 1 };
const MOVED = { isCopy: false };
const LOST = { code: 'LineageChanged', reason: 'EventsLost' };

let server: PostgresServer;
let databases = 0;
beforeAll(async () => void (server = await PostgresServer.start()));
afterAll(() => server.stop());

async function createDatabase(template = 'template1'): Promise<string> {
  const name = `shop_${++databases}`;
  await sql(server.url, `create database ${name} template ${template}`);
  return name;
}

async function open(database: string, logOptions: object = {}, options: object = {}) {
  const errors: MemoirError[] = [];
  const connectionString = new URL(database, server.url).href;
  const log = postgresLog({ connectionString, name: 'log', writers: 'many', takeoverMs: 120_000, ...logOptions });
  const onError = (error: unknown) => void errors.push(error as MemoirError);
  const store = await openStore({ tables, events, log, onError, environment: 'test', ...options });
  onTestFinished(() => store.close());
  const pay = async (...ids: string[]) => {
    for (const id of ids) await store.transact((tx) => void [tx.orders.put({ id }), tx.emit('Paid', {})]);
  };
  return { store, pay, log, warnings: () => errors.filter(({ isWarning, holder }) => isWarning && holder) };
}

/** A copy of a database in which the broker has got the first of two events. */
async function copied(options: object = {}) {
  const database = await createDatabase();
  const { store, pay } = await open(database, {}, options);
  await pay('a');
  const broker = subscribe(store, BROKER);
  await broker.gets('1: Paid');
  broker.unsubscribe();
  await pay('b');
  await store.close();
  return { database: await createDatabase(database), position: broker.messages[0]!.position };
}

async function failOver(store: { lineage: string }, lose?: () => Promise<void>): Promise<void> {
  const { lineage } = store;
  const standby = await server.startStandby();
  await standby.detachFrom(server);
  await lose?.();
  await standby.takeOverFrom(server);
  server = standby;
  await expect.poll(() => store.lineage).not.toBe(lineage);
}

it('continues while standbys are promoted, and skips no batch that reuses a lost offset', async () => {
  const { store, pay, warnings } = await open('postgres');
  await pay('a');
  const broker = subscribe(store, BROKER);
  const slow = subscribe(store, { ...BROKER, name: 'slow' });
  const unnamed = subscribe(store, { ...PAID, initial: false, from: 1 });
  const copy = subscribe(store, { ...PAID, name: 'copy', initial: true, tables: ['orders'] });
  const all = [broker, slow, unnamed];
  for (const one of all) await one.gets('1: Paid');
  await copy.gets('reset orders', 'rows a', 'loaded orders');

  await failOver(store);
  await copy.gets('reset orders', 'rows a', 'loaded orders');
  await pay('b');
  for (const one of all) await one.gets('2: Paid');

  await failOver(store, async () => {
    await pay('lost');
    for (const one of all) await one.gets('3: Paid');
    slow.isHolding = true;
    await pay('lost too');
    for (const one of all) await one.gets('4: Paid');
    await copy.gets('2: insert b,Paid', '3: insert lost,Paid', '4: insert lost too,Paid');
  });
  await copy.gets('reset orders', 'rows a,b', 'loaded orders');
  await pay('c', 'd');
  await broker.gets('3: Paid', '4: Paid');
  await copy.gets('3: insert c,Paid', '4: insert d,Paid');
  expect(await unnamed.ends()).toMatchObject(LOST);
  expect(warnings().filter(({ holder }) => holder === 'broker')).toMatchObject([{ offset: 1 }, { offset: 2 }]);

  // Its process writes the position of a lost batch to the new primary.
  slow.unsubscribe();
  await store.close();
  const next = await open('postgres');
  expect(next.store.consumers()).toContainEqual(expect.objectContaining({ name: 'slow', offset: 3 }));
  await subscribe(next.store, { ...BROKER, name: 'slow' }).gets('3: Paid', '4: Paid');
});

it("skips no batch if a failover loses the subscription's record, unless it was removed on purpose", async () => {
  const { store, pay } = await open(await createDatabase());
  const options = { ...PAID, name: 'broker' };
  await pay('a');
  let broker!: ReturnType<typeof subscribe>;
  await failOver(store, async () => {
    broker = subscribe(store, options);
    await pay('lost');
    await broker.gets('2: Paid');
  });
  await broker.ends();
  await pay('b', 'c');
  broker = subscribe(store, options);
  await broker.gets('2: Paid', '3: Paid');

  broker.unsubscribe();
  await store.removeConsumer('broker');
  await failOver(store);
  await pay('d');
  broker = subscribe(store, options);
  await pay('e');
  await broker.gets('5: Paid');
});

it('a subscription survives two database moves with one warning', async () => {
  const { database, position } = await copied();
  const between = await open(database, MOVED);
  await between.pay('c');
  await between.store.close();
  const last = await createDatabase(database);
  const { store, pay, warnings } = await open(last, MOVED);
  await pay('d');
  expect(store.consumers()).toMatchObject([{ offset: 1, status: 'held' }]);
  const listed = await memoir('consumers', new URL(last, server.url).href, '--log', 'log', '--json');
  expect(valuesIn(listed)).toMatchObject([{ status: 'held' }]);
  await subscribe(store, BROKER).gets('2: Paid', '3: Paid', '4: Paid');
  expect(warnings()).toMatchObject([{ reason: 'SubscriptionContinued', holder: 'broker', offset: 1 }]);
  await subscribe(store, { ...PAID, after: position }).gets('progress 1', '2: Paid', '3: Paid', '4: Paid');
  await store.close();

  const again = await open(last);
  await again.pay('e');
  await subscribe(again.store, BROKER).gets('5: Paid');
  expect(again.warnings()).toEqual([]);
});

it('retains the unread batches of a subscription after the log moves to another database', async () => {
  const original = await createDatabase();
  const before = await open(original);
  await before.pay('a');
  await subscribe(before.store, BROKER).gets('1: Paid');
  await before.store.close();
  const database = await createDatabase(original);
  const reopen = () => open(database, MOVED, { retain: { batches: 1 }, keep: { batches: 1 } });
  const { store, pay } = await reopen();
  for (const id of 'bcde') await pay(id).then(() => store.saveSnapshot());
  await store.close();
  await subscribe((await reopen()).store, BROKER).gets('2: Paid', '3: Paid', '4: Paid', '5: Paid');
});

it('pauses a subscription in a database copy until an operator seeks it, and skips nothing', async () => {
  const { database, position } = await copied();
  const { store, pay, warnings } = await open(database);
  const broker = subscribe(store, BROKER);
  await pay('c');
  await expect.poll(warnings).toMatchObject([{ reason: 'SubscriptionPaused', offset: 2 }]);
  expect(await subscribe(store, { ...PAID, after: position }).ends()).toMatchObject(LOST);
  expect([broker.messages, broker.end]).toEqual([[], undefined]);
  expect(store.consumers()).toMatchObject([{ offset: 1, status: 'held' }]);

  await changeConsumer(store, { name: BROKER.name, action: 'seek', after: 1 });
  await broker.gets('2: Paid', '3: Paid');
});

it('pauses a subscription in an undetected database copy whose environment was changed', async () => {
  const { database } = await copied({ environment: 'production' });
  const { store, warnings } = await open(database, MOVED, { environment: 'staging' });
  await store.confirmEnvironment();
  const broker = subscribe(store, BROKER);
  await expect.poll(warnings).toMatchObject([{ reason: 'SubscriptionPaused' }]);
  expect(broker.messages).toEqual([]);
});

it('fails if a restore has replaced the history before the move, even under the same lineage', async () => {
  const database = await createDatabase();
  const { store, pay } = await open(database);
  await pay('a');
  const snapshot = await store.snapshot().toBytes();
  await pay('b');
  const broker = subscribe(store, BROKER);
  await broker.gets('1: Paid', '2: Paid');
  await store.restore(snapshot, { lineage: store.lineage });
  expect(await broker.ends()).toMatchObject(LOST);
  await store.close();
  const moved = await open(await createDatabase(database), MOVED);
  expect(await subscribe(moved.store, BROKER).ends()).toMatchObject(LOST);
});
