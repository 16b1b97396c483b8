import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';

import { openStore } from 'memoir';
import { openControlSocket } from 'memoir/control';
import { postgresLog, type SharedLogOptions } from 'memoir/log/postgres';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';

import * as mailing from '../../../cli/test/support/mailing-store.js';
import { memoir, memoirIn, root, valuesIn } from '../../../cli/test/support/memoir.js';
import { modulePath, writeTasks } from '../../../cli/test/support/task-store.js';
import { PostgresServer, sql } from '../../support/databases/postgres-server.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { snapshotBytes } from '../../support/logs/snapshot-bytes.js';
import { readNamed } from '../../support/stores/named-reader.js';

const SECRET = 'readers-secret';
const DEFINITIONS = ['--definitions', modulePath];
const MAILING = ['--definitions', join(root, 'cli/test/support/mailing-store.ts')];

let server: PostgresServer;
/** The URL of a role that may only select. */
let reader: string;
beforeAll(async () => {
  server = await PostgresServer.start();
  reader = server.urlOf('reader', SECRET);
  await sql(
    server.url,
    `create role reader login password '${SECRET}';
    alter default privileges grant select on tables to reader`,
  );
});
afterAll(() => server.stop());

const on = (name: string, command: string, ...args: string[]) => memoir(command, server.url, ...args, '--log', name);

/** A running program that has written two batches. */
async function start(options: SharedLogOptions) {
  const errors: unknown[] = [];
  const log = postgresLog({ connectionString: server.url, ...options });
  const store = await openStore({ ...mailing, environment: 'test', log, onError: (error) => errors.push(error) });
  onTestFinished(() => store.close());
  const put = (count: number) => store.transact((tx) => tx.stock.put({ shop: 'paris', part: 1, count }));
  await put(1);
  await put(2);
  return { store, errors, put };
}

function stockFile(): string {
  const file = join(testFolder(), 'stock.csv');
  writeFileSync(file, 'shop,part,count\nrome,2,5\n');
  return file;
}

it('answers as for a folder, to a role that may only select', async () => {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  await memoir('restore', dir, server.url, '--log', 'same');
  for (const [command, ...args] of [
    ['rows', 'tasks', '--at', '2'],
    ['rows', 'perQueue', '--at', '2026-03-02', ...DEFINITIONS],
    ['sql', 'select queue, count(*) from tasks group by queue'],
    ['history', 'tasks', 't1'],
    ['log', '--json'],
    ['diff', '1'],
    ['export', 'tasks'],
    ['plan', '--check-projections', ...DEFINITIONS],
    ['import', 'stock', stockFile(), '--dry-run', ...DEFINITIONS],
  ])
    expect(await memoir(command!, reader, ...args, '--log', 'same')).toEqual({
      ...(await memoir(command!, dir, ...args)),
      code: 0,
    });
  for (const [command, ...args] of [
    ['info'],
    ['info', '--json'],
    ['verify', '--json'],
    ['lock'],
    ['backup', `${dir}-2`],
  ]) {
    const ended = await memoir(command!, `${reader}?password=${SECRET}`, ...args, '--log', 'same');
    expect(ended).toMatchObject({ code: 0, err: '' });
    expect(ended.out).not.toContain(SECRET);
  }
});

it('lists the logs for a wrong name or schema, and creates nothing', async () => {
  await on('orders', 'import', 'stock', stockFile(), '--create', '--schema', 'my "shop"', ...DEFINITIONS);
  for (const [command, ...args] of [
    ['info'],
    ['log'],
    ['verify'],
    ['repair'],
    ['lock'],
    ['undo', '1'],
    ['compact', '--keep=1'],
  ]) {
    const { code, err } = await on('order', command!, ...args, '--schema', 'typo');
    expect(code).toBe(3);
    expect(err).toContain('orders (--schema my "shop")');
  }
  expect(await sql(server.url, `select to_regnamespace('typo')`)).toEqual([[null]]);
  expect((await memoir('info', reader)).err).toMatch(/--log must say.*my "shop", the role needs USAGE/);
});

it('takes the password from PGPASSWORD, and does not show a wrong one', async () => {
  await start({ name: 'password' });
  expect((await memoir('info', reader.replace(`:${SECRET}`, ''))).err).toContain('set PGPASSWORD');
  vi.stubEnv('PGPASSWORD', SECRET);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect((await memoir('log', reader.replace(`:${SECRET}`, ''), '--log', 'password')).code).toBe(0);
  const { err } = await memoir('info', server.urlOf('reader', 'mistaken'), '--log', 'password');
  expect(err).toContain('check the user and the password');
  expect(err).not.toContain('mistaken');
});

it('shows past states in the studio, and follows the program', async () => {
  const { store, put } = await start({ name: 'studio' });
  await store.saveSnapshot();
  const interrupted = new AbortController();
  let url = '';
  const ended = memoirIn(
    { signal: interrupted.signal, onWrite: (text) => (url = text) },
    'studio',
    reader,
    '--log=studio',
  );
  await expect.poll(() => url).not.toBe('');
  const headers = { cookie: (await fetch(url)).headers.get('set-cookie')!.split(';')[0]! };
  const get = async (path: string) => (await fetch(new URL(path, url), { headers })).text();
  expect(JSON.parse(await get('/rows?table=stock&at=1'))).toMatchObject({ offset: 1 });
  const { rows } = JSON.parse(await get('/rows?table=stock')) as { rows: { key: string }[] };
  expect(await get(`/row?table=stock&key=${rows[0]!.key}`)).toMatch(/update.*insert/);
  const { offset } = await put(3);
  expect(JSON.parse(await get(`/news?head=${offset - 1}`))).toMatchObject({ head: offset });
  interrupted.abort();
  expect((await ended).code).toBe(0);
});

it('does not displace the writer, and writes through its control socket or after it has closed', async () => {
  const { store, errors, put } = await start({ name: 'one' });
  expect((await on('one', 'undo', String(store.head), ...DEFINITIONS)).code).toBe(5);
  expect((await on('one', 'lock', '--take-over')).code).toBe(5);
  const dir = testFolder();
  const control = await openControlSocket(store, { dir });
  expect((await on('one', 'import', 'stock', stockFile(), '--control', dir, ...DEFINITIONS)).code).toBe(0);
  await control.close();
  const { offset } = await put(3);
  await store.close();
  expect((await on('one', 'undo', String(offset), ...DEFINITIONS)).code).toBe(0);
  expect(valuesIn(await on('one', 'rows', 'stock', '--json'))).toMatchObject([{ count: 2 }, { count: 5 }]);
  expect((await start({ name: 'one' })).store.role).toBe('writer');
  expect(errors).toEqual([]);
});

it('refuses the control socket of another log', async () => {
  const [production, staging] = ['production', 'staging'];
  const { store } = await start({ name: production });
  await start({ name: staging });
  const { head } = store;
  const dir = testFolder();
  await using _control = await openControlSocket(store, { dir });
  const importTo = (name: string) => on(name, 'import', 'stock', stockFile(), '--control', dir, ...DEFINITIONS);
  for (const { code, err } of [await importTo(staging), await on(staging, 'undo', String(head), '--control', dir)]) {
    expect(err).toContain(`does not match log ${staging}`);
    expect(code).toBe(2);
  }
  expect((await importTo('absent')).err).toContain('found no log absent');
  expect(store.head).toBe(head);
  expect((await importTo(production)).code).toBe(0);
  expect(store.head).toBe(head + 1);
});

it('names the schema of the logs that are not in the given one', async () => {
  await start({ name: 'elsewhere' });
  expect((await on('elsewhere', 'info', '--schema', 'wrong')).err).toContain('elsewhere (--schema public)');
  expect((await memoir('info', server.url, '--schema', 'wrong')).err).toContain('elsewhere (--schema public)');
});

it('writes to a running multi-writer log, but only with the definitions of the running release', async () => {
  const { store, errors, put } = await start({ name: 'many', writers: 'many' });
  expect((await on('many', 'undo', String(store.head), ...MAILING)).err).toBe('');
  expect((await on('many', 'import', 'stock', stockFile(), ...MAILING)).err).toBe('');
  expect((await on('many', 'undo', '2', ...DEFINITIONS)).err).toContain('lacks the effect mails');
  await put(3);
  expect(store.now().stock.size).toBe(2);
  await store.transact((tx) => tx.emit('Shipped', { task: 't1' }));
  await store.effects.idle();
  expect(errors).toEqual([]);
});

it('undoes the batches of an actor beside many writers', async () => {
  const { store, put } = await start({ name: 'range', writers: 'many' });
  const [row] = store.now().stock.scan();
  await store.transact((tx) => tx.stock.put({ ...row!, count: 70 }), { meta: { actor: 'eve' } });
  await put(3);
  await store.saveSnapshot();
  const undo = (...args: string[]) => on('range', 'undo', '1', '--merge', '--actor', 'eve', ...args, ...MAILING);
  expect((await undo('--dry-run')).out).toContain('1 in conflict');
  expect((await undo('--resolve', 'theirs')).err).toBe('');
  expect(valuesIn(await on('range', 'rows', 'stock', '--json'))).toEqual([row]);
});

it('delivers no effects', async () => {
  const log = postgresLog({ connectionString: server.url, name: 'due', writers: 'many' });
  const idle = { ...log, runsEffects: false };
  const store = await openStore({ ...mailing, environment: 'test', log: idle });
  const { offset } = await store.transact((tx) => tx.emit('Shipped', { task: 't1' }));
  await store.close();
  await on('due', 'import', 'stock', stockFile(), ...MAILING);
  expect(valuesIn(await on('due', 'info', '--json'))).toMatchObject([{ head: offset + 1 }]);
  expect(valuesIn(await on('due', 'rows', 'memoir.deliveries', '--json'))).toHaveLength(1);
});

it('reads a restored dump, but lets the program write to it first', async () => {
  await (await start({ name: 'dumped' })).store.close();
  await sql(
    server.url,
    `create schema dump; create table dump.memoir_blocks as table memoir_blocks;
    create table dump.memoir_values as table memoir_values`,
  );
  expect((await on('dumped', 'rows', 'stock', '--schema=dump')).code).toBe(0);
  expect((await on('dumped', 'compact', '--keep=0', '--schema=dump')).err).toContain('whether this is a copy');
});

it('frees a log from a writer without heartbeats', async () => {
  const silent = await postgresLog({ connectionString: server.url, name: 'silent' }).open();
  onTestFinished(() => silent.close());
  expect((await on('silent', 'lock', '--take-over')).code).toBe(0);
  expect((await on('silent', 'info')).out).toContain('writer   none');
});

it('compacts while the program runs, and keeps what a consumer has not read', async () => {
  const { store, errors, put } = await start({ name: 'compact' });
  const unread = store.head;
  await readNamed(store, { name: 'search', from: unread }).next();
  for (const count of [3, 4, 5]) await put(count).then(() => store.saveSnapshot());
  expect(valuesIn(await on('compact', 'compact', '--keep=0', '--json'))).toMatchObject([{ floor: unread }]);
  await put(6);
  await store.saveSnapshot();
  expect((await on('compact', 'verify')).code).toBe(0);
  expect(errors).toEqual([]);
});

it('removes a damaged snapshot, and says why it cannot repair a block', async () => {
  const { store } = await start({ name: 'damaged' });
  await store.saveSnapshot();
  await store.close();
  await sql(
    server.url,
    `update memoir_values set value = substring(value for length(value) - 30)
    where log = 'damaged' and substring(value for 3) = 'Obj'`,
  );
  expect((await on('damaged', 'verify')).code).toBe(4);
  const { code, err } = await on('damaged', 'backup', join(testFolder(), 'copy'));
  expect([code, err]).toEqual([0, expect.stringContaining('skipped the snapshot')]);
  expect((await on('damaged', 'repair')).out).toContain('Removed the damaged snapshots');
  expect((await on('damaged', 'verify')).code).toBe(0);
  await sql(server.url, `delete from memoir_blocks where log = 'damaged' and index = 2`);
  expect((await on('damaged', 'verify')).code).toBe(4);
  expect((await on('damaged', 'repair')).err).toMatch(/block 2.*restore a backup/);
});

it('does not remove a snapshot with an unknown Avro codec', async () => {
  const { store } = await start({ name: 'compressed' });
  await store.close();
  const log = await postgresLog({ connectionString: server.url, name: 'compressed' }).join();
  onTestFinished(() => log.close());
  await log.shelf.save(store.head, Readable.from([snapshotBytes(store.head, '', {}, 'zstandard')]));
  const { code, err } = await on('compressed', 'repair');
  expect([code, err]).toEqual([3, expect.stringContaining('"zstandard"')]);
  expect(await log.shelf.list()).toContain(store.head);
});

it('lists, moves and removes consumers beside their program', async () => {
  const { store } = await start({ name: 'consumed', takeoverMs: 1500 });
  const offsets: number[] = [];
  const failure = new Promise((resolve) => {
    store.changes({ name: 'billing', from: 1 }).subscribe({
      next({ offset, ack }) {
        offsets.push(offset);
        ack();
      },
      error: resolve,
    });
  });
  const listed = async () => valuesIn(await memoir('consumers', reader, '--json', '--log', 'consumed'));
  await expect
    .poll(listed, { timeout: 20_000 })
    .toMatchObject([{ name: 'billing', status: 'held', offset: 2, lag: 0 }]);
  expect((await on('consumed', 'consumers', 'seek', 'billing', '--after', '1')).out).toContain('repeats batch 2');
  await expect.poll(() => offsets, { timeout: 20_000 }).toEqual([1, 2, 2]);
  const dir = testFolder();
  await using _control = await openControlSocket(store, { dir });
  await on('consumed', 'consumers', 'seek', 'billing', '--after', '0', '--control', dir);
  await expect.poll(() => offsets, { timeout: 20_000 }).toEqual([1, 2, 2, 1, 2]);
  expect(await on('consumed', 'consumers', 'remove', 'billing')).toMatchObject({ code: 0 });
  expect(String(await failure)).toContain('was removed');
  expect(await listed()).toEqual([]);
});
