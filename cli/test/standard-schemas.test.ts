import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { openStore } from 'memoir';
import { openControlSocket } from 'memoir/control';
import { fileLog } from 'memoir/log/file';
import { describe, expect, it } from 'vitest';

import { itemOf, LIBRARIES } from '../../test/support/codecs/schema-libraries.js';
import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { modulePath, tables } from './support/library-store.js';
import { memoir } from './support/memoir.js';

const open = (dir: string) => openStore({ tables, log: fileLog({ dir }) });
const importInto = (dir: string, name: string, file: string) =>
  memoir('import', dir, name, file, '--definitions', modulePath, '--create', '--empty', 'absent');

it.each(LIBRARIES)('exports a table of %s as CSV without its definition, and imports it again', async (library) => {
  const folder = testFolder();
  const [source, target, file] = [join(folder, 'source'), join(folder, 'target'), join(folder, 'items.csv')];
  const rows = [0, 1, 2].map(itemOf);
  const store = await open(source);
  await store.transact((tx) => rows.map((row) => tx[library].insert(row)));
  await store.close();
  const { out } = await memoir('export', source, library, '--format', 'csv');
  expect(out).toContain('2001-09-09T01:46:40.000Z');
  writeFileSync(file, out);
  expect(await importInto(target, library, file)).toMatchObject({ code: 0, err: '' });
  await using copy = await open(target);
  expect([...copy.now()[library].scan()]).toEqual(rows);
});

describe.each([false, true])('an import, with a running program: %s', (isRunning) => {
  async function imported(text: string, times = 1) {
    const folder = testFolder();
    const [dir, file] = [join(folder, 'data'), join(folder, 'users.csv')];
    writeFileSync(file, text);
    const store = await open(dir);
    const control = isRunning ? await openControlSocket(store, { dir }) : await store.close();
    let ended = await importInto(dir, 'users', file);
    for (let i = 1; i < times; i++) ended = await importInto(dir, 'users', file);
    await control?.close();
    await store.close();
    await using reopened = await open(dir);
    return { ...ended, rows: [...reopened.now().users.scan()] };
  }

  const rows = [{ id: 'u1', name: 'Ada', email: 'ada@example.org', age: 36, role: 'user' }];

  it.each([
    ['an empty cell', 'id,name,email,age,role\nu1," Ada ",ada@example.org,36,\n'],
    ['a missing column', 'id,name,email,age\nu1," Ada ",ada@example.org,36\n'],
  ])('applies the default for %s, trims, and can be repeated', async (_, text) => {
    expect(await imported(text, 2)).toEqual({ code: 0, out: 'users: 0 new, 1 already there\n', err: '', rows });
  });

  it('reports the messages of the library', async () => {
    const ended = await imported('id,name,email,age,role\nu1,Ada,ada,36,user\n');
    expect(ended).toMatchObject({ code: 6, rows: [] });
    expect(ended.out + ended.err).toContain('email is invalid: Invalid email address');
  });
});
