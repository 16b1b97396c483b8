import { createElement as h, Suspense } from 'react';
import { renderToReadableStream, renderToString } from 'react-dom/server';
import { describe, expect, it, onTestFinished } from 'vitest';

import { connect } from '../../../../src/entries/client.js';
import { openStore, type DurableStore } from '../../../../src/entries/index.js';
import { sharedLog } from '../../../../src/entries/log-shared.js';
import { queryOn } from '../../../../src/entries/query.js';
import { useGrowingList, useLive } from '../../../../src/entries/react.js';
import { serve, sessionTables } from '../../../../src/entries/server.js';
import { BlockMedium } from '../../../support/logs/memory-block-store.js';
import { watch } from '../../../support/servers/synced-desk.js';
import { folder } from '../../../support/stores/building-stores.js';
import { holdBuild, orders, spent } from '../../../support/stores/online-rebuilds.js';

const tables = { orders, spent: spent(1).tables['spent']! };
const query = queryOn(tables);
const soon = <A>(read: () => A) => expect.poll(read, { timeout: 10_000 });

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
  const client = connect({ url: 'http://shop.test', tables, commands: {}, user, fetch });
  onTestFinished(() => client.close().then(() => handler.close()));
  const other = watch(client.live(queryOn(tables)('orders')));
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

/** A store with 30 orders. `deploy` replaces it by one that stops halfway through the build of version 2. */
async function shop() {
  const log = folder();
  async function open(projection: ReturnType<typeof spent>) {
    const options = { log, retain: 'all', rebuild: 'online', onError() {} } as const;
    const store = await openStore({ tables: { orders, ...sessionTables() }, projections: [projection], ...options });
    onTestFinished(() => store.close());
    return store as unknown as DurableStore<typeof tables>;
  }
  const first = await open(spent(1));
  for (let id = 0; id < 30; id++) await first.transact((tx) => tx.orders.insert({ id, buyer: 'ada', cents: 1 }));
  await first.waitForRebuilds();
  async function deploy() {
    await first.close();
    const { onFold, reached, release } = holdBuild();
    let isBroken = false;
    const fold = (): void => {
      onFold();
      if (isBroken) throw new Error('broken fold');
    };
    const store = await open(spent(2, { onFold: fold }));
    await reached;
    const fail = (): void => {
      isBroken = true;
      release();
    };
    return { store, release, fail };
  }
  return { first, deploy };
}

/** A client that has stayed open through a deploy, and has heard from the new server. */
async function openTab() {
  const { first, deploy } = await shop();
  const user = { id: 'ada' };
  const access = { orders: { read: true }, spent: { read: true } } as const;
  const start = (store: typeof first) => serve(store, { access, authenticate: () => ({ user }) });
  let handler = start(first);
  const fetch = (url: string, init: RequestInit) => handler(new Request(url, init));
  const client = connect({ url: 'http://shop.test', tables, commands: {}, user, fetch });
  onTestFinished(() => client.close().then(() => handler.close()));
  const other = watch(client.live(query('orders')));
  const rows = watch(client.live(query('spent')));
  const sums = watch(client.live(query('spent', { groupBy: ['buyer'], measures: { all: { sum: 'cents' } } })));
  await soon(() => [rows.last().isLoading, sums.last().isLoading]).toEqual([false, false]);
  const before = [rows.last(), sums.last()];
  handler.close();
  const build = await deploy();
  handler = start(build.store);
  await build.store.transact((tx) => tx.orders.insert({ id: 30, buyer: 'ada', cents: 1 }));
  await soon(() => other.last().value).toHaveLength(31);
  return { ...build, other, rows, sums, before };
}

describe('during an online build, the live query of an open client', () => {
  it('keeps its result until the swap', async () => {
    const { rows, sums, before, release } = await openTab();
    expect([rows.last(), sums.last()]).toEqual(before);
    release();
    await soon(() => rows.last()).toEqual({ value: [{ buyer: 'ada', cents: 62 }], isLoading: false });
    expect(sums.last().value).toEqual([{ buyer: 'ada', all: 62 }]);
  });

  it('drops its result at an erasure', async () => {
    const { store, rows } = await openTab();
    const erasing = store.erase({ table: 'orders', key: 0 });
    await soon(() => rows.last()).toEqual({ value: [], isLoading: true });
    erasing.catch(() => undefined);
  });

  it('ends if the build fails, while the others go on', async () => {
    const { store, rows, other, fail } = await openTab();
    fail();
    await soon(() => rows.error).toMatchObject({ problem: { code: 'ProjectionStale', reason: 'RebuildFailed' } });
    await store.transact((tx) => tx.orders.insert({ id: 31, buyer: 'ada', cents: 1 }));
    await soon(() => other.last().value).toHaveLength(32);
  });
});

describe.each([
  ['useLive', useLive as unknown as typeof useGrowingList],
  ['useGrowingList', useGrowingList],
])('during an online build, %s on a store', (_, useRows) => {
  async function page(options = {}) {
    const build = await (await shop()).deploy();
    const view = h(() => JSON.stringify(useRows(build.store, query('spent', { limit: 5 }), options).value[0]?.cents));
    return { ...build, view: h('main', null, h(Suspense, { fallback: 'the fallback' }, view)) };
  }

  it('suspends until the swap', async () => {
    const { view, release } = await page();
    const stream = await renderToReadableStream(view);
    release();
    expect(await new Response(stream).text()).toMatch(/the fallback.*>60</s);
  });

  it('shows its initial value', async () => {
    const { view } = await page({ initial: [{ cents: 7 }] });
    expect(renderToString(view)).toContain('>7<');
  });

  it('throws if the build fails', async () => {
    const { view, fail } = await page();
    const errors: unknown[] = [];
    const stream = await renderToReadableStream(view, { onError: (error) => void errors.push(error) });
    fail();
    await stream.allReady;
    expect(errors).toMatchObject([{ reason: 'RebuildFailed' }]);
  });
});
