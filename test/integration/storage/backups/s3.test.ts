import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, request, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';

import { openStore } from 'memoir';
import { openControlSocket } from 'memoir/control';
import { S3Store } from 'memoir/internal/s3';
import { fileLog } from 'memoir/log/file';
import { postgresLog } from 'memoir/log/postgres';
import { fileLogs, openStores } from 'memoir/stores';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished, vi } from 'vitest';

import { memoir, memoirIn, valuesIn } from '../../../../cli/test/support/memoir.js';
import { requestEach } from '../../../../src/storage/s3/object-store.js';
import { S3Server } from '../../../support/databases/s3-server.js';
import { createDatabase } from '../../../support/databases/shared-postgres.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { idsIn, openPeople, people } from '../../../support/logs/backups.js';
import { idsOf, testCluster } from '../../../support/state-machines/nodes.js';
import * as large from '../../../support/stores/large-rebuild.js';
import { joining } from '../../../support/stores/letters.js';

let server: S3Server;
beforeAll(async () => void (server = await S3Server.start()), 120_000);
afterAll(() => server.stop());
afterEach(() => void vi.unstubAllEnvs());

const newDir = () => join(testFolder(), 'data');

async function add(dir: string, count: number): Promise<string> {
  await using program = await openPeople(fileLog({ dir }));
  await program.add(count);
  return dir;
}

async function succeed(...args: string[]) {
  const ended = await memoir(...args, '--json');
  expect(ended.code, ended.err).toBe(0);
  return valuesIn(ended)[0];
}

async function restoredIds(url: string, ...flags: string[]) {
  const dir = newDir();
  await succeed('restore', url, dir, ...flags);
  return idsIn(fileLog({ dir }));
}

function storeAt(url: string, stallMs?: number): S3Store {
  const store = new S3Store(url, stallMs === undefined ? {} : { stallMs });
  onTestFinished(() => store.close());
  return store;
}

async function keysIn(store: S3Store): Promise<string[]> {
  const keys: string[] = [];
  for await (const key of store.list('')) keys.push(key);
  return keys;
}

type Fault = 409 | 503 | 'lost answer' | 'no answer' | 'half an answer' | undefined;

/** Sends later clients through a proxy. */
async function injectFaults(faultOf: (incoming: IncomingMessage) => Fault): Promise<void> {
  const proxy = createServer((incoming, response) => {
    const fault = faultOf(incoming);
    if (fault === 'no answer') return;
    if (fault === 'half an answer') return void response.writeHead(200, { 'content-length': 2 }).write('x');
    if (typeof fault === 'number') return void response.writeHead(fault).end('<Error><Code>Injected</Code></Error>');
    const { method, url: path, headers } = incoming;
    const forwarded = request({ host: '127.0.0.1', port: server.port, method, path, headers }, (answer) => {
      if (fault === 'lost answer') answer.resume().on('end', () => response.destroy());
      else answer.pipe(response.writeHead(answer.statusCode!, answer.headers));
    });
    incoming.pipe(forwarded.on('error', () => response.destroy()));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => proxy.close().closeAllConnections());
  vi.stubEnv('AWS_ENDPOINT_URL', `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
}

it('backs up, verifies, and restores by point in time and by generation', async () => {
  const url = server.url('a life/ü');
  const first = await add(newDir(), 3);
  expect(await succeed('backup', first, `${url}/`, '--retain', '30d')).toMatchObject({ generation: 1, copied: 3 });
  const second = newDir();
  await succeed('restore', url, second, '--if-empty');
  expect(await succeed('backup', await add(second, 1), url)).toMatchObject({ generation: 2, copied: 1 });
  expect(await memoir('backup', first, url)).toMatchObject({ code: 2, err: expect.stringContaining('another log') });
  const third = newDir();
  await succeed('restore', url, third, '--at', '1970-01-01T00:00:02');
  expect((await memoir('backup', third, url)).err).toContain('restored from batch 2 of generation 2');
  await succeed('backup', third, url, '--new-generation');
  expect(await restoredIds(url)).toEqual([1, 2]);
  expect(await restoredIds(url, '--generation', '2', '--at', '3')).toEqual([1, 2, 3]);
  expect((await memoir('restore', url, newDir(), '--at', '1')).err).toContain('--generation 2');
  const generations = [{ head: 3 }, { head: 4 }, { head: 2 }];
  expect(await succeed('info', url)).toMatchObject({ ageSeconds: expect.any(Number), generations });
  expect((await memoir('verify', url)).out).toContain('all intact');
  const store = storeAt(url);
  await store.delete((await keysIn(store)).find((key) => key.startsWith('data/2-'))!);
  expect(await memoir('verify', url)).toMatchObject({ code: 4, err: expect.stringContaining('is missing') });
});

it('tells a prefix without a backup from one that it cannot read', async () => {
  const dir = newDir();
  const restore = (url: string) => memoir('restore', url, dir, '--if-empty');
  const url = server.url('nothing');
  expect(await restore(url)).toMatchObject({ code: 0, out: expect.stringContaining('has no backup') });
  for (const args of [
    ['restore', url, dir],
    ['verify', url],
    ['backup', dir, url],
  ])
    expect((await memoir(...args)).code).toBe(3);
  expect(await restore('s3://absent/prefix')).toMatchObject({ code: 1, err: expect.stringContaining('NoSuchBucket') });
  vi.stubEnv('AWS_SECRET_ACCESS_KEY', 'mistyped');
  expect(await restore(url)).toMatchObject({ code: 1, err: expect.stringContaining('403') });
  expect(existsSync(dir)).toBe(false);
  await add(dir, 1);
  expect(await restore(url)).toMatchObject({ code: 0, out: expect.stringContaining('has data') });
  expect((await memoir('backup', dir, newDir(), '--retain', '1d')).code).toBe(2);
});

it.each(['0.05', '3600'])('--every %s waits for the folder, and uploads once more when stopped', async (seconds) => {
  const dir = newDir();
  const url = server.url(`every-${seconds}`);
  let requests = 0;
  await injectFaults(() => (++requests <= 3 ? 503 : undefined));
  const stop = new AbortController();
  const running = memoirIn({ signal: stop.signal }, 'backup', dir, url, '--every', seconds);
  await expect.poll(() => requests, { timeout: 30_000 }).toBeGreaterThanOrEqual(seconds === '3600' ? 3 : 6);
  await add(dir, 2);
  stop.abort();
  expect(await running).toMatchObject({ code: 0, err: expect.stringMatching(/503.*Trying again/) });
  expect(await restoredIds(url)).toEqual([1, 2]);
});

it.each([409, 503, 'lost answer'] as const)('commits once despite a %s', async (fault) => {
  const url = server.url(`fault-${fault}`);
  const dir = newDir();
  const faults: Fault[] = [];
  await injectFaults(({ method, url: path }) =>
    method === 'PUT' && path!.includes('head') ? faults.pop() : undefined,
  );
  for (const head of [1, 2]) {
    faults.push(fault);
    expect([await succeed('backup', await add(dir, 1), url), faults]).toMatchObject([{ head, copied: 1 }, []]);
  }
  expect(await restoredIds(url)).toEqual([1, 2]);
});

it.each(['no answer', 'half an answer'] as const)('gives up a request that gets %s', async (fault) => {
  await injectFaults(() => fault);
  await expect(storeAt(server.url('stalled'), 100).get('key')).rejects.toThrow('does not answer');
});

it('collects more than one page of garbage', async () => {
  const url = server.url('pages');
  const store = storeAt(url);
  const keys = Array.from({ length: 1010 }, (_, i) => `data/1-${String(i).padStart(32, '0')}.gz`);
  await requestEach(keys, (key) => store.put(key, new Uint8Array()));
  await succeed('backup', await add(newDir(), 1), url);
  expect(await keysIn(store)).toHaveLength(4);
  expect(await restoredIds(url)).toEqual([1]);
}, 120_000);

it('backs up and restores one tenant, which continues its backup', async () => {
  const url = server.url('tenant');
  const insert = async (dir: string, name: string, id: number) => {
    await using stores = await openStores({ tables: { people }, logs: fileLogs({ dir }) });
    if (id === 1) await stores.create(name);
    await stores.use(name, (store) => store.transact((tx) => tx.people.insert({ id, name })));
    return dir;
  };
  await succeed('backup', await insert(newDir(), 'Acme', 1), url, '--store', 'Acme');
  const root = await insert(newDir(), 'other', 1);
  expect(await succeed('restore', url, newDir(), '--store', 'Acme', '--if-empty')).toMatchObject({ head: 1 });
  expect(await succeed('restore', url, root, '--store', 'Acme', '--if-empty')).toMatchObject({ head: 1 });
  expect(await succeed('restore', url, root, '--store', 'Acme', '--if-empty')).toMatchObject({ isRestored: false });
  await insert(root, 'Acme', 2);
  expect(await succeed('backup', root, url, '--store', 'Acme')).toMatchObject({ generation: 2, copied: 1 });
});

it('repairs a folder, whose backup then continues', async () => {
  const url = server.url('repair');
  const dir = await add(newDir(), 3);
  await succeed('backup', dir, url);
  const file = join(await add(dir, 1), 'log-0000000000000001.avro');
  writeFileSync(file, readFileSync(file, 'latin1').replace('Person 2', 'Parson 2'), 'latin1');
  const repaired = { before: { head: 1 }, after: { isWhole: true, floor: 1, head: 4 } };
  expect(await succeed('repair', dir, '--from', url)).toMatchObject(repaired);
  expect(await succeed('backup', dir, url)).toMatchObject({ generation: 1, copied: 1 });
});

it.each([[[]], [['--no-keep-history']]])('restores a cluster with the flags %j', async (flags) => {
  const url = server.url(`cluster-${flags.length}`);
  const lost = testCluster({ hasFolders: true });
  const source = await lost.open('n1');
  await source.run('add', { id: 'a', name: 'a' });
  await source.close();
  await succeed('backup', join(lost.root, 'n1'), url);
  const { open, root } = testCluster({ hasFolders: true });
  const node = await open('n1');
  await node.run('add', { id: 'b', name: 'b' });
  const control = await openControlSocket(node, { dir: root });
  onTestFinished(() => control.close());
  await succeed('cluster', root, 'restore', url, '--yes', ...flags);
  expect([await idsOf(node), node.store.retainedFrom === 1]).toEqual([['a'], flags.length === 0]);
});

it('backs up and restores a rebuild that is larger than a transaction on PostgreSQL', async () => {
  const { tables, events, projections, rebuildBytesMax, USERS } = large;
  const connectionString = await createDatabase();
  const options = { tables, events } as const;
  const log = postgresLog({ connectionString, name: 'letters', rebuildBytesMax });
  await using first = await openStore({ ...options, log });
  await first.transact(joining(1, USERS));
  await first.close();
  await (await openStore({ ...options, projections, log })).close();
  const uploaded = newDir();
  const downloaded = newDir();
  await succeed('backup', connectionString, uploaded, '--log', 'letters');
  await succeed('backup', uploaded, server.url('rebuild'));
  await succeed('restore', server.url('rebuild'), downloaded);
  await succeed('restore', downloaded, connectionString, '--log', 'restored');
  const copy = postgresLog({ connectionString, name: 'restored' });
  await using restored = await openStore({ ...options, projections, log: copy, readOnly: true });
  expect([restored.head, restored.now().offers.get(USERS)?.text]).toEqual([2, large.textOf(USERS)]);
});
