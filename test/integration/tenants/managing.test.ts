import { randomUUID } from 'node:crypto';
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { upgrade } from 'memoir';
import { avro } from 'memoir/avro';
import { fileLog } from 'memoir/log/file';
import { fileLogs, type ForEachProgress } from 'memoir/stores';
import { postgresLogs } from 'memoir/stores/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

import { PostgresServer } from '../../support/databases/postgres-server.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { openTeams, tables, until } from '../../support/stores/teams.js';

let server: PostgresServer;
let pool: pg.Pool;
beforeAll(async () => {
  server = await PostgresServer.start();
  pool = new pg.Pool({ connectionString: server.url, max: 3 });
});
afterAll(async () => {
  await pool.end();
  await server.stop();
});

const newFolder = () => join(testFolder(), 'copy');

function flipBit(path: string): void {
  const bytes = readFileSync(path);
  bytes[Math.floor(bytes.length / 2)]! ^= 1;
  writeFileSync(path, bytes);
}

describe.each([
  ['folders', () => fileLogs({ dir: testFolder() })],
  ['PostgreSQL', () => postgresLogs({ pool, name: randomUUID() })],
])('managing stores in %s', (_, newLogs) => {
  it('exports a store in use, and imports all of it or its history up to a moment', async () => {
    const { teams, add, ids } = await openTeams(newLogs());
    await add('a', '1');
    const at = await teams.use('a', (store) => store.head);
    await add('a', '2');
    const dir = newFolder();
    await Promise.all([teams.export('a', dir), add('a', '3')]);
    expect(await fileLog({ dir }).verify()).toMatchObject({ isWhole: true, floor: 1 });
    await teams.import('../B', dir);
    await teams.delete('a');
    expect(await teams.import('a', dir, { at })).toEqual({
      head: at,
      lastBatchAt: expect.any(Date),
      staleProjections: [],
    });
    await add('a', '4');
    expect([(await ids('../B')).slice(0, 2), await ids('a')].map(String)).toEqual(['1,2', '1,4']);
  });

  it('copies a store that was never opened', async () => {
    const { teams, ids } = await openTeams(newLogs());
    await teams.create('a');
    await teams.import('b', (await teams.export('a', newFolder())).dir);
    expect(await ids('b')).toEqual([]);
  });

  it('wakes an imported store up, whose effects wait until they are resumed', async () => {
    const source = await openTeams(newLogs(), { timers: 'manual' });
    await source.remind('a', 'r', 1);
    const { teams, delivered } = await openTeams(newLogs());
    await teams.import('b', (await source.teams.export('a', newFolder())).dir);
    await until(() => expect(teams.stats().woken).toBe(1));
    expect(delivered).toEqual([]);
    await teams.use('b', (store) => store.effects.resume('mails', { from: 'earliest' }));
    await until(() => expect(delivered).toEqual(['b r']));
  });

  it('replaces no store, and creates none from a wrong folder', async () => {
    const { teams, add } = await openTeams(newLogs());
    await add('a', '1');
    await expect(teams.export('typo', newFolder())).rejects.toMatchObject({ reason: 'StoreNotFound' });
    const { dir } = await teams.export('a', newFolder());
    await expect(teams.export('a', dir)).rejects.toMatchObject({ code: 'LogNotEmpty' });
    await expect(teams.import('a', dir)).rejects.toMatchObject({ code: 'LogNotEmpty' });
    const rivals = await Promise.allSettled([teams.import('b', dir), teams.import('b', dir)]);
    expect(rivals.filter(({ status }) => status === 'rejected')).toMatchObject([{ reason: { code: 'LogNotEmpty' } }]);
    await expect(teams.import('c', dir, { at: 99 })).rejects.toMatchObject({ code: 'OffsetInFuture' });
    for (const file of readdirSync(dir)) if (file.startsWith('log-')) writeFileSync(join(dir, file), 'damaged');
    for (const wrong of [dir, testFolder(), newFolder(), ''])
      await expect(teams.import('c', wrong)).rejects.toMatchObject({ name: 'MemoirError' });
    expect(await teams.has('c')).toBe(false);
  });

  it('replaces a store only by a complete copy, and warns if that ends before the time', async () => {
    const { teams, add, ids, errors } = await openTeams(newLogs(), { clock: () => 5000 });
    await add('a', '1');
    const { dir, head } = await teams.export('a', newFolder());
    await add('a', '2');
    const damaged = (await teams.export('a', newFolder())).dir;
    for (const file of readdirSync(damaged)) if (file.startsWith('log-')) flipBit(join(damaged, file));
    const late = { replace: true, at: new Date(6000) };
    const onWarning = (warning: Error) => {
      throw warning;
    };
    await expect(teams.import('a', damaged, { replace: true })).rejects.toMatchObject({ code: 'Damaged' });
    await expect(teams.import('a', dir, { replace: true, at: 99 })).rejects.toMatchObject({ code: 'OffsetInFuture' });
    await expect(teams.import('a', dir, { ...late, onWarning })).rejects.toMatchObject({ reason: 'MomentNotReached' });
    expect(await ids('a')).toEqual(['1', '2']);
    for (const name of ['a', 'new']) {
      expect(await teams.import(name, dir, late)).toMatchObject({ head, lastBatchAt: new Date(5000) });
      expect(errors).toContainEqual([expect.objectContaining({ reason: 'MomentNotReached', isWarning: true }), name]);
      expect(await ids(name)).toEqual(['1']);
    }
    await teams.delete('a');
    expect(await teams.has('a')).toBe(false);
  });

  it('waits for the callers of a replaced store, and keeps its name taken', async () => {
    const { teams, add, ids } = await openTeams(newLogs());
    await add('a', '1');
    const { dir } = await teams.export('a', newFolder());
    await add('a', '2');
    using hold = await teams.hold('a');
    const importing = teams.import('a', dir, { replace: true });
    await until(() => expect(hold.signal.aborted).toBe(true));
    await expect(teams.create('a')).rejects.toMatchObject({ code: 'LogLocked' });
    await expect(teams.delete('a')).rejects.toThrow('is being replaced');
    hold.release();
    expect((await importing).lastBatchAt).toBeInstanceOf(Date);
    expect(await ids('a')).toEqual(['1']);
  });

  it('completes a replacement whose process has ended after the copy', async () => {
    const logs = newLogs();
    const first = await openTeams(logs);
    await first.add('a', '1');
    const { dir } = await first.teams.export('a', newFolder());
    await first.add('a', '2');
    await first.teams.close();
    const catalog = await logs.open();
    await catalog.copies.import('a', dir, { replace: true });
    await catalog.close();
    const { teams, ids } = await openTeams(logs);
    await until(() => expect(teams.stats().woken).toBe(1));
    expect(await ids('a')).toEqual(['1']);
  });

  it('forEach opens one extra store at a time at `openMax`, and evicts none that is in use', async () => {
    const { teams, add, open, delivered } = await openTeams(newLogs(), { openMax: 2 }, () => sleep(50));
    for (const name of 'abcdef') await teams.create(name);
    for (const name of 'xy') await add(name, '1');
    const result = await teams.forEach(async (store, id) => {
      await store.transact((tx) => tx.emit('Due', { id }));
      expect(open().join('')).toMatch(/^.?xy$/);
    });
    expect(result).toEqual({ done: 8, failures: [] });
    await until(() => expect(delivered).toHaveLength(8));
    expect(teams.stats().opened).toBe(8);
  });

  it('resumes a job after an abort, retries its failures, and skips deleted stores', async () => {
    const logs = newLogs();
    const first = await openTeams(logs);
    for (const name of 'abcde') await first.teams.create(name);
    const stop = new AbortController();
    const error = new Error('no');
    const job = '😀'.repeat(20);
    let visited = '';
    const work = (_store: unknown, name: string) => {
      visited += name;
      if (name === 'b') throw error;
      if (name === 'c') stop.abort();
    };
    await expect(first.teams.forEach(work, { job, concurrency: 1, signal: stop.signal })).rejects.toThrow('aborted');
    await first.teams.close();
    const { teams } = await openTeams(logs);
    const progress: ForEachProgress[] = [];
    const result = await teams.forEach(work, { job, concurrency: 1, onProgress: (one) => progress.push(one) });
    expect(result).toEqual({ done: 2, failures: [{ name: 'b', error }] });
    expect(progress.at(-1)).toEqual({ name: 'e', done: 2, failed: 1, total: 3 });
    await teams.delete('b');
    expect(await teams.forEach(work, { job })).toEqual({ done: 0, failures: [] });
    expect(visited).toBe('abcbde');
  });

  it('warns of failures that nobody reads, and of a job that has finished earlier', async () => {
    const { teams, errors } = await openTeams(newLogs());
    await teams.create('a');
    const fail = () => Promise.reject(new Error('no'));
    expect((await teams.forEach(fail, { job: 'read' })).failures).toHaveLength(1);
    for (const skipFinished of [false, true]) await teams.forEach(() => {}, { job: 'read', skipFinished });
    await teams.forEach(fail, { job: 'ignored' });
    await until(() => expect(errors).toHaveLength(1));
    await teams.forEach(fail, { job: 'read' });
    expect(errors.map(([error]) => error)).toMatchObject([
      { reason: 'FailuresIgnored', job: 'ignored', message: expect.stringContaining('first in "a": no') },
      { reason: 'JobFinished', job: 'read' },
    ]);
  });

  it('reports a failing effect once for all stores, even if each store is soon evicted', async () => {
    let now = Date.now();
    const { teams, emit, errors } = await openTeams(newLogs(), { openMax: 1, clock: () => now }, () => {
      now += 400_000;
      throw new Error('wrong key');
    });
    for (const name of 'abc') {
      await emit(name, '1');
      await until(() => teams.use(name, (store) => expect(store.stats().effects[0]?.lastError).toBeDefined()));
    }
    await teams.close();
    expect(errors).toMatchObject([[{ reason: 'EffectFailing' }, 'a']]);
  });

  it('saves the progress of a job while a visit hangs', async () => {
    const logs = newLogs();
    const open = vi.spyOn(logs, 'open');
    const { teams } = await openTeams(logs);
    const { jobs } = open.mock.settledResults[0]!.value as Awaited<ReturnType<typeof logs.open>>;
    for (const name of 'abcd') await teams.create(name);
    const left: string[] = [];
    async function resumeMeanwhile(): Promise<void> {
      await until(async () => expect(await jobs.load('j')).toBe('{"after":null,"unfinished":["b"]}'));
      await teams.forEach((_store, name) => left.push(name), { job: 'j' });
    }
    await teams.forEach((_store, name) => name === 'b' && resumeMeanwhile(), { job: 'j' });
    expect(left).toEqual(['b']);
  });

  it('refuses wrong options, and stops when the stores close', async () => {
    const { teams } = await openTeams(newLogs());
    for (const name of 'ab') await teams.create(name);
    for (const options of [{ job: '' }, { concurrency: 0 }, { onProgress: 1 }, { signal: {} }, { jobs: 'a' }])
      await expect(teams.forEach(() => {}, options as never)).rejects.toMatchObject({ code: 'OptionInvalid' });
    const closing = teams.forEach(() => void teams.close(), { job: 'j', concurrency: 1 });
    await expect(closing).rejects.toMatchObject({ code: 'StoreClosed' });
  });

  it('runs the upgrades of a release in a visit that does nothing', async () => {
    const logs = newLogs();
    const old = await openTeams(logs);
    for (const name of 'abc') await old.add(name, name);
    await old.teams.close();
    let runs = 0;
    const addNote = upgrade({
      name: 'add a note',
      from: tables,
      to: tables,
      run: (_old, tx) => void tx.notes.insert({ id: 'b', text: String(runs++) }),
    });
    const { teams, ids } = await openTeams(logs, { upgrades: [addNote] });
    expect(await teams.forEach(() => {})).toMatchObject({ done: 2, failures: [{ name: 'b' }] });
    runs = 0;
    expect([await ids('a'), runs]).toEqual([['a', 'b'], 0]);
  });
});

it('moves a store from folders to PostgreSQL with their codec, and back', async () => {
  const folders = await openTeams(fileLogs({ dir: testFolder() }));
  await folders.add('a', '1');
  const { dir } = await folders.teams.export('a', newFolder());
  const withJson = await openTeams(postgresLogs({ pool, name: randomUUID() }));
  await expect(withJson.teams.import('a', dir)).rejects.toMatchObject({ code: 'FormatUnknown' });
  const { teams, add } = await openTeams(postgresLogs({ connectionString: server.url, schema: 'Other', codec: avro }));
  await teams.import('a', dir);
  await add('a', '2');
  await folders.teams.import('b', (await teams.export('a', newFolder())).dir);
  expect(await folders.ids('b')).toEqual(['1', '2']);
});

it('leaves nothing of an import into folders that a crash ends before its last step', async () => {
  const dir = testFolder();
  const first = await openTeams(fileLogs({ dir }));
  await first.add('a', '1');
  await first.teams.close();
  cpSync(join(dir, 'stores/a'), join(dir, 'imports/1'), { recursive: true });
  writeFileSync(join(dir, 'wake/b.0'), '');
  const { teams } = await openTeams(fileLogs({ dir }));
  await until(() => expect(readdirSync(join(dir, 'wake'))).toEqual([]));
  expect([await teams.has('b'), existsSync(join(dir, 'imports'))]).toEqual([false, false]);
});

it('leaves nothing of an import into PostgreSQL whose session ends before its last step', async () => {
  const { teams, add } = await openTeams(postgresLogs({ pool, schema: 'cut' }));
  await add('a', '1');
  const { dir } = await teams.export('a', newFolder());
  await pool.query(`create function cut.quit() returns trigger language plpgsql
      as 'begin perform pg_terminate_backend(pg_backend_pid()), pg_sleep(1); return new; end';
    create trigger quit after insert on cut.memoir_stores execute function cut.quit()`);
  await expect(teams.import('b', dir)).rejects.toMatchObject({ code: 'LogRefused' });
  const { rowCount } = await pool.query('select distinct log from cut.memoir_blocks');
  expect([await teams.has('b'), rowCount]).toEqual([false, 1]);
});
