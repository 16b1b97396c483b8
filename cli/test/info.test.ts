import { mkdirSync, readdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import * as t from 'io-ts';
import { openStore, table } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { sessionTables } from 'memoir/server';
import { describe, expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { golden, memoir, root, valuesIn } from './support/memoir.js';
import { writeTasks } from './support/task-store.js';

describe('memoir info', () => {
  it('tells what a folder holds', async () => {
    const dir = join(testFolder(), 'data');
    await writeTasks(dir);
    const { code, out } = await memoir('info', dir);
    expect(code).toBe(0);
    expect(out).toContain('batches  1 to 3');
    expect(out).toContain('writer   none; the log was closed');
    expect(out).toContain('table    stock: shop (key), part (key), count');
    expect(out).toContain('event    Shipped');
    const [json] = valuesIn(await memoir('info', dir, '--json'));
    expect(json).toMatchObject({ floor: 1, head: 3, isClean: true, events: ['Shipped'] });
  });

  it('lists system tables apart', async () => {
    const dir = join(testFolder(), 'data');
    const log = fileLog({ dir });
    const own = table(t.strict({ id: t.string }), { primaryKey: 'id' });
    const store = await openStore({ tables: { ...sessionTables(), 'memoir.timers': own }, log });
    await store.transact((tx) => tx['memoir.timers'].insert({ id: 'a' }));
    await store.close();
    const { out } = await memoir('info', dir);
    expect(out.match(/^\w+ +memoir\.\w+/gm)).toEqual([
      'table    memoir.timers',
      'system   memoir.commandIds',
      'system   memoir.outcomes',
      'system   memoir.sessions',
    ]);
    const [json] = valuesIn<{ tables: { name: string; system?: true }[] }>(await memoir('info', dir, '--json'));
    expect(json!.tables.filter(({ system }) => !system)).toMatchObject([{ name: 'memoir.timers' }]);
  });

  it('is quick on a folder of any size', async () => {
    const dir = golden('release-8270c26/avro/segments');
    // The first of two log files. Its new part takes no space on the disk, except on Windows, where a file is sparse
    // only after FSCTL_SET_SPARSE.
    const gib = process.platform === 'win32' ? 1 : 10;
    truncateSync(join(dir, 'log-0000000000000004.avro'), gib * 2 ** 30);
    expect((await memoir('info', dir)).out).toContain(`size     ${gib}.0 GiB`);
  });

  it('says in one sentence what is wrong with a folder', async () => {
    const dir = testFolder();
    expect(await memoir('info', join(dir, 'nothing'))).toMatchObject({
      code: 3,
      err: expect.stringMatching(/does not exist/) as string,
    });
    writeFileSync(join(dir, 'file'), '');
    expect((await memoir('info', join(dir, 'file'))).err).toContain('is a file');
    expect(await memoir('info', dir)).toMatchObject({ code: 3 });
    mkdirSync(join(dir, 'data'));
    await writeTasks(join(dir, 'data'));
    expect((await memoir('info', dir)).err).toBe(`memoir: ${dir} has no memoir data, but ${join(dir, 'data')} has\n`);
  });

  it.each(['release-8270c26', 'release-81871ed'])('reads the folders of %s', async (release) => {
    for (const codec of ['avro', 'json'])
      for (const name of readdirSync(join(root, 'test/compatibility/golden', release, codec))) {
        if (name.includes('.')) continue;
        const dir = golden(`${release}/${codec}/${name}`);
        expect((await memoir('info', dir)).out, name).toContain('table    orders: id (key)');
        expect((await memoir('verify', dir)).code, name).toBe(0);
      }
  });
});

it('lists every command with examples in its help', async () => {
  const { code, out } = await memoir('--help');
  expect(code).toBe(0);
  expect(out).toContain('Exit codes:');
  const names = [...out.matchAll(/^ {2}([a-z]+) .*</gm)].map((found) => found[1]!);
  expect(names).toContain('info');
  for (const name of names) expect((await memoir(name, '--help')).out, name).toContain(`memoir ${name}`);
});

it('prints the version of the package', async () => {
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
  expect(await memoir('--version')).toEqual({ code: 0, out: `${version}\n`, err: '' });
});

it('says which command or option is wrong', async () => {
  expect(await memoir('inof', '.')).toMatchObject({ code: 2 });
  expect((await memoir('rows', '.', 'tasks', '--limit', 'x')).err).toContain('whole number');
});
