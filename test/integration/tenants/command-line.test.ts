import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { fileLogs, openStores, type StoreLogs } from 'memoir/stores';
import { postgresLogs } from 'memoir/stores/postgres';
import { describe, expect, it } from 'vitest';

import { memoir, root, valuesIn } from '../../../cli/test/support/memoir.js';
import { createDatabase } from '../../support/databases/shared-postgres.js';
import { tables } from '../../../cli/test/support/team-store.js';
import { testFolder } from '../../support/folders/temporary-folders.js';
import { until } from '../../support/stores/teams.js';

const databaseUrl = await createDatabase();

const NAME = '../Acme \u202e';
const DEFINITIONS = ['--definitions', join(root, 'cli/test/support/team-store.ts')];
const DONE = { code: 0, err: expect.stringMatching(/^$|^memoir: nothing was freed.*\n$/) };

async function filled(logs: StoreLogs, data: readonly string[]) {
  const open = () => openStores({ tables, logs });
  await using teams = await open();
  for (const name of [NAME, 'new']) await teams.create(name);
  await teams.use(NAME, (store) => store.transact((tx) => tx.invites.insert({ id: 'i1', until: 8e15 })));
  const head = String(await teams.use(NAME, (store) => store.head));
  const file = join(testFolder(), 'invites.csv');
  writeFileSync(file, 'id,until\ni2,8000000000000000\n');
  const run = (store: string, ...[command, ...args]: string[]) => memoir(command!, ...data, ...args, '--store', store);
  return { open, data, head, run, rows: ['invites', file, ...DEFINITIONS] };
}

const inFolders = (dir = testFolder()) => filled(fileLogs({ dir }), [dir]);
const inPostgres = (name = randomUUID()) =>
  filled(postgresLogs({ connectionString: databaseUrl, name }), [databaseUrl, '--log', name]);

describe.each([
  ['folders', inFolders],
  ['PostgreSQL', inPostgres],
])('the command line on stores in %s', (_, setUp) => {
  it('lists and reads them while their program runs', async () => {
    const { open, data, run } = await setUp();
    await using _teams = await open();
    expect((await memoir('stores', ...data)).out).toBe('../Acme \\u202e\nnew\n');
    expect(valuesIn(await memoir('stores', ...data, '--json'))).toMatchObject([{ name: NAME }, { name: 'new' }]);
    expect(valuesIn(await run(NAME, 'rows', 'invites', '--json'))).toMatchObject([{ id: 'i1' }]);
    const commands = ['info', 'log', 'verify', 'lock', 'diff 0', 'history invites i1', 'export invites'];
    for (const args of [
      ...commands.map((line) => line.split(' ')),
      ['plan', ...DEFINITIONS],
      ['backup', join(testFolder(), 'b'), '--update'],
    ]) {
      const ended = await run(NAME, ...args);
      expect(ended).toMatchObject(DONE);
      expect(ended.out).not.toContain('\u202e');
    }
  });

  it('schedules a wake-up of the store after each command that writes to it', async () => {
    const { open, data, head, run, rows } = await setUp();
    const backup = join(testFolder(), 'backup');
    expect(await run(NAME, 'backup', backup)).toMatchObject(DONE);
    for (const write of [
      () => run('new', 'import', ...rows),
      () => run(NAME, 'undo', head, ...DEFINITIONS),
      () => run(NAME, 'repair'),
      () => run(NAME, 'compact', '--keep', '1', ...DEFINITIONS),
      () => memoir('restore', backup, ...data, '--store', 'copy'),
    ]) {
      expect(await write()).toMatchObject(DONE);
      await using teams = await open();
      await until(() => expect(teams.stats().woken).toBe(1));
    }
    expect(valuesIn(await run('copy', 'rows', 'invites', '--json'))).toMatchObject([{ id: 'i1' }]);
    expect((await memoir('restore', backup, ...data, '--store', 'copy')).err).toContain('exists');
  });

  it('replaces a store by a backup', async () => {
    const { open, data, run } = await setUp();
    const backup = join(testFolder(), 'backup');
    await run(NAME, 'backup', backup);
    const replace = ['restore', backup, ...data, '--replace', '--at', '2100-01-01'];
    expect((await memoir(...replace)).err).toContain('--replace needs --store');
    // Only PostgreSQL lets the command work alongside a program.
    await using teams = setUp === inPostgres ? await open() : undefined;
    await teams?.use('new', () => undefined);
    const { code, err } = await memoir(...replace, '--store', 'new');
    expect([code, err]).toEqual([0, expect.stringContaining('the backup ends with batch')]);
    expect(valuesIn(await run('new', 'rows', 'invites', '--json'))).toMatchObject([{ id: 'i1' }]);
    await using program = teams ?? (await open());
    expect(await program.use('new', (store) => store.now().invites.get('i1'))).toBeDefined();
  });

  it('creates no store for a mistyped name, and requires --store', async () => {
    const { data, run, rows } = await setUp();
    expect((await run('typo', 'import', ...rows, '--create')).err).toContain('has no store typo');
    expect((await run('', 'info')).code).toBe(2);
    const backup = join(testFolder(), 'backup');
    await run(NAME, 'backup', backup);
    for (const args of [
      ['info', data[0]!],
      ['import', ...data, ...rows, '--create'],
      ['restore', backup, ...data],
    ])
      expect((await memoir(...args)).err).toContain('--store must say which');
    expect(valuesIn(await memoir('stores', ...data, '--json'))).toHaveLength(2);
  });
});

it('writes to no folder of a running program, however it is named', async () => {
  const { open, data, run, rows } = await inFolders();
  await using _teams = await open();
  expect((await run(NAME, 'import', ...rows)).code).toBe(5);
  expect((await memoir('import', join(data[0]!, 'stores/new'), ...rows, '--create')).code).toBe(5);
});

it('writes to a store in PostgreSQL that a program has open', async () => {
  const { open, run, rows } = await inPostgres();
  await using teams = await open();
  using held = await teams.hold(NAME);
  expect(await run(NAME, 'import', ...rows)).toMatchObject(DONE);
  await until(() => expect(held.store.now().invites.size).toBe(2));
});
