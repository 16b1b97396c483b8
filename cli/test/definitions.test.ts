import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { loadDefinitions } from '../src/data/definitions.js';
import * as mailing from './support/mailing-store.js';
import { memoir } from './support/memoir.js';
import { writeTasks } from './support/task-store.js';

const supportPath = (name: string): string => join(import.meta.dirname, 'support', name);

function moduleWith(text: string, dir = testFolder()): string {
  const path = join(dir, 'definitions.mjs');
  writeFileSync(path, `export const tables = {};\n${text}\n`);
  return path;
}

/** The definitions of a program that has an empty copy of memoir with this version. */
function programWith(version: string): string {
  const dir = testFolder();
  const copy = join(dir, 'node_modules/memoir');
  const exports = { '.': './index.js', './log/file': './index.js', './avro': './index.js' };
  mkdirSync(copy, { recursive: true });
  writeFileSync(join(copy, 'index.js'), '');
  const manifest = { version, type: 'module', exports: { ...exports, './package.json': './package.json' } };
  writeFileSync(join(copy, 'package.json'), JSON.stringify(manifest));
  return moduleWith('', dir);
}

async function expectSuccess(dir: string, path: string, commands: readonly (readonly string[])[]): Promise<void> {
  for (const [command, ...args] of commands) {
    const ended = await memoir(command!, dir, ...args, '--definitions', path);
    expect([command, ended]).toMatchObject([command, { code: 0 }]);
  }
}

it('needs neither an environment nor retain to read, plan, undo and compact', async () => {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  const commands = [['rows', 'tasks'], ['log'], ['plan'], ['undo', '3'], ['compact', '--keep', '1']];
  await expectSuccess(dir, supportPath('mailing-store.ts'), commands);
});

it("leaves the history to the program's retention when it writes", async () => {
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  await (await openStore({ ...mailing, log: fileLog({ dir }), environment: 'test', retain: { batches: 100 } })).close();
  await expectSuccess(dir, supportPath('mailing-store.ts'), [['undo', '3']]);
  expect(await fileLog({ dir }).inspect()).toMatchObject({ floor: 1 });
});

it('takes projectionPast from the definitions, and ignores exports that only have the name of an option', async () => {
  const path = supportPath('own-exports.ts');
  expect((await loadDefinitions(path)).definitions).toMatchObject({ projectionPast: 'recorded' });
  const dir = join(testFolder(), 'data');
  await writeTasks(dir);
  await expectSuccess(dir, path, [['rows', 'tasks'], ['plan'], ['undo', '3']]);
});

it.each(['0.13.0', '0.9.3'])('refuses a program with memoir %s', async (version) => {
  const { code, err } = await memoir('schema', '--table', 'tasks', '--definitions', programWith(version));
  expect([code, err]).toEqual([2, expect.stringContaining(`uses memoir ${version}, which is older than this command`)]);
});

it('loads a program with a newer memoir', async () => {
  await expect(loadDefinitions(programWith('0.100.0'))).resolves.toMatchObject({ definitions: { tables: {} } });
});
