import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';

import { expect, it } from 'vitest';

import { testFolder } from '../../test/support/folders/temporary-folders.js';
import { memoir } from './support/memoir.js';

const node = (...args: string[]) => execFileSync(process.execPath, args, { encoding: 'utf8', stdio: 'pipe' });

/** The cluster starter, with definitions that need no packages. */
async function frozenProject(files: Readonly<Record<string, string>> = {}) {
  const project = testFolder();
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
  write('definitions/schema.ts', "export { default as tables } from './tables/all.ts';");
  write('definitions/tables/all.ts', "export default ['old'];");
  write('definitions/commands.ts', "export const commands = 'old';\n");
  for (const [name, text] of Object.entries(files)) write(`definitions/${name}`, text);
  freeze();
  return { path, write, freeze, load };
}

it('shares the schema until one of its files changes, and follows the release that --after names', async () => {
  const { write, freeze, load } = await frozenProject();
  const checksum: unknown = expect.stringMatching(/^[0-9a-f]{16}$/);
  const previous = { release: 1, tables: ['old'], commands: 'old', checksum };
  write('definitions/commands.ts', "import all from './tables/all.ts'; export const commands = all && 'new';");
  expect(load).toThrow('changes that are in no release');
  freeze();
  expect(load()).toEqual({
    newest: { release: 2, tables: ['old'], commands: 'new', checksum },
    previous,
    isShared: true,
  });
  write('definitions/tables/all.ts', "export default ['new'];");
  freeze();
  freeze('--after', '1');
  expect(load()).toEqual({
    newest: { release: 4, tables: ['new'], commands: 'new', checksum },
    previous,
    isShared: false,
  });
  expect(() => freeze('--after', '9')).toThrow('no release 9');
});

it('shares a schema across several releases, and detects edits in the release that contains it', async () => {
  const { write, freeze, load } = await frozenProject();
  for (const fix of [1, 2]) {
    write('definitions/commands.ts', `export const commands = ${fix};`);
    freeze();
  }
  expect(load()).toMatchObject({ newest: { commands: 2 }, previous: { commands: 1 }, isShared: true });
  write('releases/1/tables/all.ts', 'export default [];');
  expect(load).toThrow('was edited');
});

it('does not share a schema that imports from the commands', async () => {
  const { write, freeze, load } = await frozenProject({
    'tables/all.ts': "import { MAX } from '../commands/limits.ts'; export default [MAX];",
    'commands/limits.ts': 'export const MAX = 200;',
  });
  write('definitions/commands/limits.ts', 'export const MAX = 5;');
  expect(freeze()).toContain('will convert all rows');
  expect(load()).toMatchObject({ newest: { tables: [5] }, previous: { tables: [200] } });
});

it('changes nothing if the release does not load', async () => {
  const { path, write, freeze } = await frozenProject();
  const state = () => [readdirSync(path('releases')), readFileSync(path('releases/manifest.json'), 'utf8')];
  const before = state();
  write('outside.ts', "export const commands = 'new';");
  write('definitions/commands.ts', "export { commands } from '../outside.ts';");
  expect(freeze).toThrow('Nothing was frozen');
  expect(state()).toEqual(before);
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

it('gives different checksums to the releases that two branches freeze under one number', async () => {
  const branches = [await frozenProject(), await frozenProject({ 'commands.ts': "export const commands = 'fix';" })];
  const checksums = branches.map(({ load }) => (load() as { newest: { checksum: string } }).newest.checksum);
  expect(new Set(checksums).size).toBe(2);
});
