import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';

import { listTimers, schedule } from 'memoir';

import { bytesInUse, settle, type Measured } from '../harness/measure.js';
import type { StoresOrder } from './jobs.js';
import { checkWrites } from './load.js';
import { PostgresStorage } from './postgres-storage.js';
import { costOf, fill, type Storage } from './storage.js';
import { inParallel, insertRows, nameOf, openTenants, read, write } from './tenants.js';

const TURNS = 9;
const WARMING_TURNS = 2;
const TIMER_MS = 600_000;

/** Opens stores one after the other, writes to each, and lets them idle. The first half warms the code up. */
export async function costs(storage: Storage, { stores, rows, repeats }: StoresOrder): Promise<Measured> {
  await fill(storage, stores, (store) => insertRows(store, rows));
  const tenants = await openTenants(storage.logs);
  const half = stores / 2;
  await inParallel(half, 8, (i) => tenants.use(nameOf(i), (store) => write(store).then(() => read(store))));
  const before = bytesInUse();
  const each = (work: typeof read | typeof write) => () =>
    inParallel(half, 1, (i) => tenants.use<unknown>(nameOf(half + i), work));
  const opening = await costOf(storage, 'open', half, each(read));
  const lone = await costOf(storage, 'lone', half, each(write));
  const bytes = (bytesInUse() - before) / half;
  await sleep(250 * repeats);
  const idle = await costOf(storage, 'idle', repeats, () => sleep(1000 * repeats));
  const connections = storage instanceof PostgresStorage && { connections: await storage.connectionsBesidePool() };
  await tenants.close();
  return { figures: { ...opening, ...lone, ...idle, ...connections, bytes } };
}

/** Each store has one commit under way. In PostgreSQL, they take turns with as many callers of a prepared INSERT. */
export async function commits(storage: Storage, { stores, rows, repeats }: StoresOrder): Promise<Measured> {
  await fill(storage, stores, (store) => insertRows(store, rows));
  const tenants = await openTenants(storage.logs);
  const insert = storage instanceof PostgresStorage ? await prepareInsert(storage) : undefined;
  const measure = (prefix: string, work: (name: string) => Promise<unknown>) =>
    costOf(storage, prefix, stores * repeats, () =>
      inParallel(stores, stores, (i) => inParallel(repeats, 1, () => work(nameOf(i)))),
    );
  const series: Record<string, number[]> = {};
  for (let turn = 0; turn < TURNS; turn++) {
    const own = await measure('commit', (name) => tenants.use(name, write));
    const plain = insert && (await measure('insert', insert));
    if (turn < WARMING_TURNS) continue;
    for (const [name, value] of Object.entries({ ...own, ...plain })) (series[name] ??= []).push(value);
  }
  await tenants.close();
  const written = Array.from({ length: stores }, (_, i) => [nameOf(i), TURNS * repeats] as const);
  await checkWrites(storage, written);
  return { figures: {}, series };
}

async function prepareInsert({ pool }: PostgresStorage): Promise<(name: string) => Promise<unknown>> {
  await pool.query('create table plain (like memoir_blocks including all)');
  const block = Buffer.alloc(200, 7);
  let index = 0;
  const text = 'insert into plain values ($1, $2, $3)';
  return (name) => pool.query({ name: 'plain', text, values: [name, index++, block] });
}

/** All stores are closed, and have a timer that is due. Ends when they are closed again. */
export async function waking(storage: Storage, { stores, rows }: StoresOrder): Promise<Measured> {
  await fill(storage, stores - 1, async (store) => {
    await insertRows(store, rows);
    await store.transact((tx) => schedule(tx, 'Reminded', {}, { at: tx.at + TIMER_MS }));
  });
  const clock = () => Date.now() + TIMER_MS;
  const tenants = await openTenants(storage.logs, { clock });
  const figures = await costOf(storage, 'wake', stores, async () => {
    while (tenants.stats().woken < stores || tenants.stats().open > 0) await sleep(20);
  });
  for (let i = 0; i < stores - 1; i += 20)
    assert.deepEqual(await tenants.use(nameOf(i), (store) => listTimers(store.now())), []);
  await tenants.close();
  return { figures };
}

/** Compares the estimate of `stats` with the heap. The first half of the stores warms the code up. */
export async function estimate(storage: Storage, order: StoresOrder): Promise<Measured> {
  const { stores, rows, repeats, titleLength } = order;
  await fill(storage, stores, (store) => insertRows(store, rows, titleLength));
  const tenants = await openTenants(storage.logs);
  const half = stores / 2;
  const openHalf = async (first: number) => {
    await inParallel(half, 8, (i) =>
      tenants.use(nameOf(first + i), async (store) => {
        await inParallel(1 + repeats, 100, () => write(store));
        read(store);
      }),
    );
    await settle();
    return { estimated: tenants.stats().memoryBytes / half, bytes: bytesInUse() / half };
  };
  const before = await openHalf(0);
  const after = await openHalf(half);
  await tenants.close();
  return { figures: { estimated: after.estimated - before.estimated, bytes: after.bytes - before.bytes } };
}
