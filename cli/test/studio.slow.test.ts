import { renameSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { forgetStream, openStore, table } from 'memoir';
import { count, groupBy } from 'memoir/folds';
import { fileLog } from 'memoir/log/file';
import { expect, it, vi } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir, memoirIn } from './support/memoir.js';
import { events, modulePath, openTasks, projections, tables, writeTasks } from './support/task-store.js';

/** Starts the command, and asks it as its page does. */
async function studio(dir: string, ...options: readonly string[]) {
  const interrupted = new AbortController();
  const { signal } = interrupted;
  let ended: ReturnType<typeof memoirIn> | undefined;
  const url = await new Promise<string>((resolve) => {
    ended = memoirIn({ signal, onWrite: resolve }, 'studio', dir, ...options);
  });
  const page = await fetch(url);
  expect(await page.text()).toContain('inspector.js');
  const headers = { cookie: page.headers.get('set-cookie')!.split(';')[0]! };
  const get = async (path: string) => (await fetch(new URL(path, url), { headers })).text();
  const stop = async () => {
    interrupted.abort();
    return ended;
  };
  return { url, headers, get, stop };
}

const SOON = { timeout: 30_000, interval: 200 };

it('memoir studio shows a folder, follows its program, and learns of new tables', async () => {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  const { url, headers, get, stop } = await studio(dir);
  expect(JSON.parse(await get('/rows?table=tasks&at=2'))).toMatchObject({ offset: 2, size: 2 });

  const store = await openTasks(dir);
  await store.transact((tx) => tx.tasks.delete('t2'));
  expect(JSON.parse(await get('/news?head=3'))).toMatchObject({ head: 4 });
  await store.close();

  const shops = table(t.strict({ name: t.string }), { primaryKey: 'name' });
  const newer = await openStore({ tables: { ...tables, shops }, log: fileLog({ dir }), drop: ['perQueue', 'Shipped'] });
  await newer.transact((tx) => tx.shops.insert({ name: 'paris' }));
  await newer.close();
  await vi.waitFor(async () => expect(await get('/rows?table=shops')).toContain('paris'), SOON);
  expect(
    (
      await fetch(new URL('/undo?offset=1', url), {
        method: 'POST',
        headers: { ...headers, 'x-memoir-inspector': '1' },
      })
    ).status,
  ).toBe(403);

  expect(await stop()).toMatchObject({ code: 0 });
});

it('memoir studio --keep shows only the newest batches', async () => {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  const store = await openTasks(dir);
  await store.saveSnapshot();
  await store.close();
  const { get, stop } = await studio(dir, '--keep', '2');
  expect(JSON.parse(await get('/moment?at=2'))).toMatchObject({ floor: 2, head: 3, batch: { offset: 2 } });
  expect(JSON.parse(await get('/rows?table=tasks&at=1'))).toMatchObject({ size: 2 });
  expect(await stop()).toMatchObject({ code: 0 });
});

it('memoir studio goes on with a folder that a backup has replaced', async () => {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  await memoir('backup', dir, `${dir}-backup`);
  const store = await openTasks(dir);
  await store.transact((tx) => tx.tasks.delete('t2'));
  await store.close();
  const { get, stop } = await studio(dir);
  expect(JSON.parse(await get('/moment'))).toMatchObject({ head: 4 });
  renameSync(dir, `${dir}-old`);
  await vi.waitFor(async () => expect(await get('/news?head=4')).toContain('isClosed'), SOON);
  await memoir('restore', `${dir}-backup`, dir);
  await vi.waitFor(async () => expect(JSON.parse(await get('/moment'))).toMatchObject({ head: 3 }), SOON);
  expect(await stop()).toMatchObject({ code: 0 });
});

it('memoir studio keeps the history when values are erased', async () => {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  const store = await openTasks(dir);
  const { get, stop } = await studio(dir);
  await store.erase({ table: 'tasks', key: 't1' }, { fields: { queue: 'erased' } });
  await vi.waitFor(async () => expect(await get('/rows?table=tasks&at=1')).toContain('["queue","erased"]'), SOON);
  await stop();
  await store.close();
});

it('memoir studio answers SQL at any moment', async () => {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  const { get, stop } = await studio(dir);
  const ask = async (text: string, at = '') =>
    JSON.parse(await get(`/sql?${new URLSearchParams({ text, at }).toString()}`));
  const open = 'select count(*) as open from tasks where not done';
  expect(await ask(open, '2')).toEqual({ offset: 2, columns: ['open'], rows: [[['open', 2]]], hasMore: false });
  expect(await ask(open)).toMatchObject({ offset: 3, rows: [[['open', 1]]] });
  expect((await ask('delete from tasks')).problem).toContain('line 1, column 1: DELETE is not supported');
  await stop();
});

it.each([[[]], [['--definitions', modulePath]]])('memoir studio %j shows streams that are state', async (options) => {
  const dir = testFolder();
  const log = fileLog({ dir });
  await using store = await openStore({ tables, events, projections, streamsAsState: ['cart-'], log });
  for (const task of ['a', 'b', 'c'])
    await store.transact((tx) => {
      for (const stream of ['cart-1', 'cart-2', 'cart-3', 'plain']) tx.emit('Shipped', { task }, { stream });
    });
  await store.transact((tx) => tx.stream('cart-2').truncate(3));
  await store.saveSnapshot();
  await store.transact((tx) => forgetStream(tx, 'cart-3'));
  const { get, stop } = await studio(dir, ...options);
  const tasksIn = async (stream: string) => (await get(`/events?stream=${stream}`)).match(/(?<="task",")\w/g)?.join('');
  expect(await Promise.all(['cart-1', 'cart-2', 'plain'].map(tasksIn))).toEqual(['cba', 'c', 'cba']);
  expect(JSON.parse(await get('/events?stream=cart-3'))).toEqual({ items: [] });
  expect(JSON.parse(await get('/streams?at=3')).rows).toMatchObject([{ key: 'cart-1' }, {}, { key: 'plain' }]);
  expect(JSON.parse(await get('/moment'))).toMatchObject({ hidden: [] });
  expect(await stop()).toMatchObject({ code: 0 });
  const commands = [['log'], ['info'], ['rows', 'tasks'], ['sql', 'select 1'], ['verify']] as const;
  for (const [name, ...rest] of commands)
    expect(
      await memoir(name, dir, ...rest, ...(name === 'info' || name === 'verify' ? [] : options)),
      name,
    ).toMatchObject({ code: 0 });
});

it('memoir studio says what is wrong with a folder', async () => {
  expect(await memoir('studio', testFolder())).toMatchObject({ code: 3 });
});

it('memoir studio refuses a projection during a rollback that it has followed', async () => {
  const dir = testFolder();
  const orders = table(t.strict({ id: t.number }), { primaryKey: 'id' });
  const totals = groupBy({ name: 'totals', of: { orders }, by: 'id', measures: { n: count() } });
  const release = async (defined: readonly (typeof totals)[]) => {
    await using store = await openStore({ tables: { orders }, projections: defined, log: fileLog({ dir }) });
    await store.transact((tx) => tx.orders.insert({ id: store.head }));
  };
  await release([totals]);
  const { get, stop } = await studio(dir);
  await release([]);
  await release([totals]);
  await vi.waitFor(async () => expect(await get('/rows?table=totals&at=2')).toContain('offset 3 or later'), SOON);
  expect(JSON.parse(await get('/rows?table=totals&at=3&since=2'))).toMatchObject({ size: 2 });
  expect(await stop()).toMatchObject({ code: 0 });
});
