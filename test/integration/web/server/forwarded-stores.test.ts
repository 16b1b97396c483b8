import { randomUUID } from 'node:crypto';
import type { RequestListener } from 'node:http';
import { gzipSync } from 'node:zlib';

import express from 'express';
import { expect, it, onTestFinished, vi } from 'vitest';

import { nodeHandler } from '../../../../src/entries/server-node.js';
import { postgresLogs } from '../../../../src/entries/stores-postgres.js';
import { openStores } from '../../../../src/entries/stores.js';
import { createDatabase } from '../../../support/databases/shared-postgres.js';
import { listen } from '../../../support/network/listen.js';
import {
  member,
  serveTeams,
  teamClient,
  teamTables,
  type Send,
  type TeamOptions,
} from '../../../support/servers/served-teams.js';

const SOON = { timeout: 15_000 };

const databaseUrl = await createDatabase();

async function start(name: string, options: TeamOptions, path: string) {
  const http: { listener?: RequestListener; open: number } = { open: 0 };
  const url = await listen((request, response) => {
    http.open++;
    response.on('close', () => http.open--);
    http.listener!(request, response);
  });
  const logs = postgresLogs({ connectionString: databaseUrl, name, address: url + path });
  const catalog = await logs.open();
  const stores = await openStores({
    tables: teamTables,
    logs: { ...logs, open: () => Promise.resolve(catalog) },
    onError: () => undefined,
  });
  onTestFinished(() => stores.close());
  const served = serveTeams(stores, options);
  http.listener = nodeHandler(served.handler);
  const overHttp: Send = (target, init) => fetch(url + path + target, init);
  return { ...served, stores, catalog, http, overHttp };
}

/** Two handlers, of which one owns the store `a`. */
async function setUp(options: TeamOptions = {}, path = '') {
  const name = randomUUID();
  const [front, owner] = [await start(name, options, path), await start(name, options, path)];
  await owner.stores.use('a', () => undefined, { create: true });
  return { front, owner, a: member(front.overHttp, 'a') };
}

it.each(['send', 'overHttp'] as const)('forwards commands, long answers and streams by %s', async (way) => {
  const { front, owner } = await setUp();
  const { client, shown } = teamClient(front[way], 'a');
  await client.run('add', '1');
  await owner.stores.use('a', (store) =>
    store.transact((tx) => {
      for (let i = 0; i < 1000; i++) tx.notes.insert({ id: String(i).padEnd(200, 'ä') });
    }),
  );
  await expect.poll(() => shown.ids.length, SOON).toBe(1001);
  expect(await member(front[way], 'a').notes()).toEqual(shown.ids);
  await client.close();
  await expect.poll(() => owner.http.open, SOON).toBe(0);
  expect([front.stores.stats().opened, front.errors, owner.errors]).toEqual([0, [], []]);
});

it("does not forward handler.run(), since the store's owner could not authenticate the call", async () => {
  const { front, owner } = await setUp();
  await front.handler.run('add', '1', { user: { id: 'ada', team: 'a' } });
  await expect.poll(member(owner.send, 'a').notes, SOON).toEqual(['1']);
  expect([front.stores.stats().opened, front.errors, owner.errors]).toEqual([1, [], []]);
});

it.each(['', '/teams', '/teams/{store}'])('keeps the host, path and origin with the address "%s"', async (path) => {
  const storeOf = vi.fn(({ url }: { url: string }) => new URL(url).hostname.split('.')[0]);
  const { front } = await setUp({ storeOf, prefix: '/teams/{store}' }, path);
  const a = member(front.sendTo('http://a.localhost/teams/a'), '', { origin: 'http://a.localhost' });
  expect((await a.add('1')).status).toBe(200);
  expect(storeOf.mock.calls.map(([{ url }]) => url)).toEqual(Array(2).fill('http://a.localhost/teams/a/commands'));
});

it.each([undefined, 's'.repeat(32)])('keeps the scheme https with the secret %s', async (secret) => {
  const storeOf = vi.fn<(request: { url: string }) => string>(() => 'a');
  const { front } = await setUp({ storeOf, secret });
  const send = front.sendTo('https://app.test');
  expect((await member(send, 'a', { origin: 'https://app.test' }).add('1')).status).toBe(200);
  await (await send('/changes?from=1', {})).body!.cancel();
  expect(storeOf.mock.calls.map(([{ url }]) => url)).toEqual([
    ...Array(2).fill('https://app.test/commands'),
    ...Array(2).fill('https://app.test/changes?from=1'),
  ]);
});

it('forwards a body that Express has parsed', async () => {
  const { front, owner, a } = await setUp({}, '/api');
  for (const { http, handler } of [front, owner])
    http.listener = express().use('/api', express.json(), nodeHandler(handler));
  await a.add('1');
  expect([await a.notes(), front.stores.stats().opened]).toEqual([['1'], 0]);
});

it('forwards a body that Express has inflated', async () => {
  const { front, owner } = await setUp();
  for (const { http, handler } of [front, owner])
    http.listener = express().use(express.raw({ type: '*/*' }), nodeHandler(handler));
  const zipping: Send = (target, init) => front.overHttp(target, { ...init, body: gzipSync(init.body as string) });
  const { status } = await member(zipping, 'a', { 'content-encoding': 'gzip' }).add('1');
  expect([status, front.stores.stats().opened]).toEqual([200, 0]);
});

it('refuses a request for which the owner finds another store', async () => {
  const names = ['a', 'b'];
  const { a } = await setUp({ storeOf: () => names.shift() });
  expect(await (await a.add('1')).json()).toMatchObject({ reason: 'StoreChanged' });
});

it('ends forwarded streams on disconnect and close', async () => {
  const { front, owner, a } = await setUp();
  const first = await a.changes();
  front.handler.disconnect('ada');
  expect(await first.text()).toContain('LoginExpired');
  const second = await a.changes();
  front.handler.close();
  expect(await second.text()).toContain('StoreClosed');
  await expect.poll(() => owner.http.open, SOON).toBe(0);
});

it('fails no command while the owner stops', async () => {
  const { front, owner, a } = await setUp();
  const { shown } = teamClient(front.overHttp, 'a');
  const statuses = new Set<number>();
  let closing: Promise<void> | undefined;
  for (let i = 0; i < 20; i++) {
    const adding = [0, 1, 2].map((j) => a.add(`${i}.${j}`));
    if (i === 5) closing = owner.stores.close().then(() => owner.handler.close());
    for (const { status } of await Promise.all(adding)) statuses.add(status);
  }
  await closing;
  expect([[...statuses], front.errors, owner.errors]).toEqual([[200], [], []]);
  await expect.poll(() => shown.ids.length, SOON).toBe(60);
});

it.each<[string, RequestListener]>([
  ['breaks connections', (request) => request.socket.destroy()],
  ['answers every path with a page', (_, response) => response.end('<html></html>')],
  ['has no handler', (_, response) => response.writeHead(404).end()],
])('serves as a guest, and reports once, if the address %s', async (_, listener) => {
  const { front, owner, a } = await setUp();
  owner.http.listener = listener;
  for (const id of ['1', '2']) expect((await a.add(id)).status).toBe(200);
  expect(front.errors).toHaveLength(1);
});

it('serves as a guest, and reports it, if the address of a living owner does not answer', async () => {
  const { front, owner, a } = await setUp();
  await a.add('1');
  owner.http.listener = () => undefined;
  expect((await a.add('2')).status).toBe(200);
  expect(front.errors.map((error) => String((error as Error).cause))).toEqual([expect.stringContaining('no answer')]);
});

it('takes over requests and streams from an owner that hangs', async () => {
  const { owner, a } = await setUp();
  const stream = await a.changes();
  owner.http.listener = () => undefined;
  vi.spyOn(owner.catalog, 'poll').mockResolvedValue({ due: [], ownerless: [], deleted: [] });
  const claim = vi.spyOn(owner.catalog, 'claim').mockRejectedValue(new Error('paused'));
  expect((await a.add('1')).status).toBe(200);
  expect(await stream.text()).toContain('resume the stream');
  claim.mockRestore();
});

it('forwards at most twice, and asks the client to resume a stream that a non-owner serves', async () => {
  const { front } = await setUp();
  const stream = await member(front.send, 'a', { 'memoir-hops': '2' }).changes();
  expect(front.stores.stats().open).toBe(1);
  expect(await stream.text()).toContain('resume the stream');
});

it('warns of an address that another process has, too', async () => {
  const name = randomUUID();
  const reasons: string[] = [];
  for (const host of ['balancer', 'balancer', 'own']) {
    const logs = postgresLogs({
      connectionString: databaseUrl,
      name,
      address: `http://${host}.invalid`,
      takeoverMs: 500,
    });
    const onError = (error: unknown) => reasons.push(`${host} ${(error as { reason: string }).reason}`);
    const stores = await openStores({ tables: teamTables, logs, onError });
    onTestFinished(() => stores.close());
  }
  await expect.poll(() => reasons, SOON).toEqual(['balancer AddressShared', 'balancer AddressShared']);
});
