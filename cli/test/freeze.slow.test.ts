import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';

import { expect, it } from 'vitest';

import { memoir, scratch } from './support/memoir.js';

const node = (...args: string[]) =>
  execFileSync(process.execPath, ['--import', 'tsx', ...args], { encoding: 'utf8', stdio: 'pipe' });

/** The cluster starter, with definitions that need no packages. */
async function frozenProject() {
  const project = scratch();
  const path = (name: string) => join(project, 'server', name);
  const write = (name: string, text: string) => {
    mkdirSync(dirname(path(name)), { recursive: true });
    writeFileSync(path(name), text);
  };
  const freeze = (...flags: string[]) => node(path('scripts/freeze.ts'), ...flags);
  const program = `
    const { loadFrozen } = await import('${pathToFileURL(path('releases.ts')).href}');
    const [newest, previous] = (await loadFrozen()).map((one) => one?.definitions);
    console.log(JSON.stringify({ newest, previous, isShared: newest.tables === previous?.tables }));`;
  const load = (): unknown => JSON.parse(node('--input-type=module', '--eval', program));

  writeFileSync(join(project, 'package.json'), '{"dependencies":{"memoir":"*"}}');
  await memoir('init', project, '--cluster');
  write('definitions/schema.ts', "export { tables } from './tables/all.js';");
  write('definitions/tables/all.ts', "export const tables = ['old'];");
  write('definitions/commands.ts', "export const commands = 'old';\n");
  freeze();
  return { path, write, freeze, load };
}

it('shares the schema until one of its files changes, and keeps the previous release on --replace', async () => {
  const { path, write, freeze, load } = await frozenProject();
  const previous = { release: 1, tables: ['old'], commands: 'old' };
  write('definitions/commands.ts', "export const commands = 'new';");
  freeze();
  expect(load()).toEqual({ newest: { release: 2, tables: ['old'], commands: 'new' }, previous, isShared: true });
  write('definitions/tables/all.ts', "export const tables = ['new'];");
  freeze('--replace');
  expect(load()).toEqual({ newest: { release: 3, tables: ['new'], commands: 'new' }, previous, isShared: false });
  expect(readdirSync(path('releases')).toSorted()).toEqual(['1', '3', 'manifest.json']);
});

it('ignores tests and line endings, and refuses a release that was edited', async () => {
  const { write, freeze, load } = await frozenProject();
  write('definitions/commands.test.ts', '');
  write('definitions/commands.ts', "export const commands = 'old';\r\n");
  expect(freeze()).toContain('Nothing has changed');
  for (const folder of ['definitions', 'releases/1']) write(`${folder}/commands.ts`, "export const commands = 'new';");
  expect(load).toThrow('was edited');
  expect(freeze).toThrow('was edited');
});
