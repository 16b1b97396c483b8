import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { fileLogs } from 'memoir/stores';
import { postgresLogs } from 'memoir/stores/postgres';
import pg from 'pg';
import { describe, expect, it } from 'vitest';
import * as z from 'zod';

import type { Store } from '../../random/model/harness/store-types.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { deployer, scheduleIn, useSets, write } from '../../support/stores/deployed-stores.js';
import { rowsOf, rowsWith } from '../../support/stores/releases.js';
import { until } from '../../support/stores/teams.js';

const { kinds, url } = useSets();

const program = { tables: { tasks: rowsWith() }, events: { Due: z.object({}) }, limits: { rows: 100 } };
const report = { ...program, readOnly: true };
const add = (id: string) => write((tx) => tx['tasks']!.insert({ id }));

describe.each(kinds)('stores in %s with readOnly', (_kind, newLogs) => {
  it('are read and followed while the program has them open', async () => {
    const { start, errors } = deployer(newLogs());
    const teams = await start(program);
    await teams.use('a', add('1'), { create: true });
    await teams.create('empty');
    const reader = await start(report);
    const found: unknown[] = [];
    const result = await reader.forEach((store, name) => found.push([name, store.now()['tasks']!.size]), {
      concurrency: 1,
    });
    expect([result, found]).toEqual([
      { done: 2, failures: [] },
      [
        ['a', 1],
        ['empty', 0],
      ],
    ]);
    using hold = await reader.hold('a');
    const { offset } = await teams.use('a', add('2'));
    await hold.store.waitFor(offset);
    expect([rowsOf('tasks')(hold.store).length, 'transact' in hold.store, errors]).toEqual([2, false, []]);
    expect((await reader.export('a', join(testFolder(), 'copy'))).head).toBe(offset);
    expect((await reader.export('empty', join(testFolder(), 'copy'))).head).toBe(0);
  });

  it('refuse to change the set', async () => {
    const { start, deploy } = deployer(newLogs());
    await deploy(program, ['a']);
    const reader = await start(report);
    const calls = [
      () => reader.create('b'),
      () => reader.use('b', () => {}, { create: true }),
      () => reader.delete('a'),
      () => reader.forEach(() => {}, { job: 'count' }),
    ];
    for (const call of calls) await expect(call()).rejects.toThrow('readOnly');
    await expect(reader.use('b', () => {})).rejects.toMatchObject({ reason: 'StoreNotFound' });
  });

  it('abort the signal of a held store when the program deletes that store', async () => {
    const { start } = deployer(newLogs());
    const teams = await start(program);
    await teams.use('a', add('1'), { create: true });
    const reader = await start(report);
    using hold = await reader.hold('a');
    await teams.delete('a');
    await until(() => expect(hold.signal.aborted).toBe(true));
    expect(await reader.has('a')).toBe(false);
  });
});

const overdue = scheduleIn(60_000);
const yesterday = { ...program, clock: () => Date.now() - 86_400_000 };
const newerReport = { ...report, tables: { tasks: rowsWith({ note: z.string().optional() }) } };

it('changes no file of a root folder', async () => {
  const dir = testFolder();
  const { deploy } = deployer(fileLogs({ dir }));
  await expect(deploy(report)).rejects.toThrow('has no stores');
  await deploy(yesterday, ['a'], overdue);
  const files = () =>
    readdirSync(dir, { recursive: true, encoding: 'utf8' }).map((name) => [name, statSync(join(dir, name)).mtimeMs]);
  const before = files();
  await deploy(newerReport, ['a'], () => sleep(300));
  expect(files()).toEqual(before);
});

it('needs no right to write in PostgreSQL', async () => {
  const client = new pg.Client({ connectionString: url() });
  await client.connect();
  const asReader = new URL(url());
  asReader.username = 'reader';
  const reading = deployer(postgresLogs({ connectionString: asReader.href, schema: 'reports' }));
  await client.query(`create role reader login password '${asReader.password}'; grant pg_read_all_data to reader`);
  await client.end();
  await expect(reading.deploy(report)).rejects.toThrow('has no stores');
  await deployer(postgresLogs({ connectionString: url(), schema: 'reports' })).deploy(yesterday, ['a'], overdue);
  const waiting = (store: Store) => sleep(1200).then(() => store.stats().timers!.waiting);
  expect([await reading.deploy(newerReport, ['a'], waiting), reading.errors]).toEqual([[1], []]);
});
