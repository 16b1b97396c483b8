// Users run the examples and the starters with Node alone, which only strips types. Vitest would accept much more.
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { beforeAll, expect, it } from 'vitest';

import { folderIn, suiteFolder } from '../../support/folders/temporary-folders.js';
import { installSources } from '../../support/repository/install-sources.js';
import { filesIn, root } from '../../support/repository/repository.js';
import { parse } from '../../support/repository/source.js';

/** The cluster example starts its databases with these. */
const SUPPORT = ['test/support/databases/database-cluster.ts', 'test/support/databases/postgres-server.ts'];

const isForNode = (path: string) => path.endsWith('.ts') && !/^examples\/(nextjs|helpdesk\/page)\//.test(path);
const sources = [
  ...filesIn('examples', isForNode),
  ...filesIn('cli/starter', isForNode),
  ...filesIn('test/support/databases', (path) => SUPPORT.includes(path)),
];
const project = suiteFolder();

function node(...args: readonly string[]) {
  const env = { ...process.env, APP_ENV: 'development', NODE_ENV: undefined, NODE_OPTIONS: undefined };
  const options = { cwd: folderIn(project), env, encoding: 'utf8', timeout: 200_000 } as const;
  return spawnSync(process.execPath, args, options);
}

beforeAll(() => {
  installSources(project);
  writeFileSync(join(project, 'package.json'), '{"type":"module"}');
  const filter = (path: string) => path !== join(root, 'examples/nextjs');
  cpSync(join(root, 'examples'), join(project, 'examples'), { recursive: true, filter });
});

it('imports each file by its real name, and only files that this test checks', () => {
  const checked = new Set(sources.map(({ path }) => join(path)));
  const problems = sources.flatMap((source) =>
    parse(source).imports.flatMap(({ specifier }) => {
      const target = join(dirname(source.path), specifier);
      const isValid = target.endsWith('.ts') ? checked.has(target) : existsSync(join(root, target));
      return !specifier.startsWith('.') || isValid ? [] : [`${source.path} imports ${specifier}`];
    }),
  );
  expect(problems).toEqual([]);
});

it('has only syntax that Node can strip', () => {
  const program = `
    for (const path of process.argv.slice(1)) {
      try {
        require('node:module').stripTypeScriptTypes(fs.readFileSync(path, 'utf8'));
      } catch (error) {
        console.log(path, error.message);
      }
    }`;
  expect(node('--eval', program, ...sources.map(({ path }) => join(root, path)))).toMatchObject({
    status: 0,
    stdout: '',
  });
});

it.each([
  ['wallet.ts'],
  ['task-server.ts'],
  ['bank/main.ts'],
  ['bank/incident.ts'],
  ['bank/years.ts', '2000'],
  ['shop/main.ts'],
  ['helpdesk/main.ts'],
  ['recipes/attachments.ts'],
  ['git-time-machine/main.ts', '--help'],
])('runs examples/%s', (path, ...args) => {
  const { status, stdout, stderr } = node(join(project, 'examples', path), ...args);
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
  expect(stdout).not.toBe('');
});
