// Each value comes from a process of its own, since it depends on the process's start, variables and flags.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, renameSync, rmSync, statSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { deployedCodeVersion } from 'memoir/server/node';
import { beforeAll, beforeEach, expect, it } from 'vitest';

import { testFolder } from '../../support/folders/temporary-folders.js';
import { buildProgram } from '../../support/processes/build-program.js';

const ENV = { RATE: '19', PORT: '3000', TZ: 'UTC', LANG: 'en_US.UTF-8' };

let library: string;
let workspace: string;
let original: string;

const pathOf = (path: string) => join(workspace, path);

function write(path: string, text: string): void {
  mkdirSync(dirname(pathOf(path)), { recursive: true });
  writeFileSync(pathOf(path), text);
}

function version({ env = {}, args = ['app/main.mjs'], cwd = workspace } = {}): string {
  return execFileSync(process.execPath, args, { cwd, env: { ...ENV, ...env }, encoding: 'utf8' }).trim();
}

function program(ignorePaths: string[], beforeCall = ''): string {
  return `
    import { writeFileSync } from 'node:fs';
    import { deployedCodeVersion } from ${JSON.stringify(library)};
    ${beforeCall}
    const ignored = { ignorePaths: ${JSON.stringify(ignorePaths)}, ignoreVariables: ['PORT', 'AWS_*'] };
    console.log(deployedCodeVersion({ project: import.meta.dirname, ...ignored }));`;
}

beforeAll(async () => {
  library = await buildProgram('src/tools/lifecycle/deployed-code-version.ts');
}, 240_000);

beforeEach(() => {
  workspace = testFolder();
  for (const main of ['app/main.mjs', 'app/worker.mjs']) write(main, program(['data']));
  for (const path of ['app/rates.json', 'app/data/1', 'app/node_modules/tax/index.js', 'node_modules/hoisted/index.js'])
    write(path, '19');
  write('packages/linked/index.js', '19');
  write('packages/node_modules/of-linked/index.js', '19');
  symlinkSync('../../packages/linked', pathOf('app/node_modules/linked'));
  symlinkSync('.', pathOf('app/cycle'));
  symlinkSync('missing', pathOf('app/dangling'));
  original = version();
  expect(original).toMatch(/^[\da-f]{64}$/);
});

it.each([
  'app/rates.json',
  'app/node_modules/tax/index.js',
  'node_modules/hoisted/index.js',
  'packages/linked/index.js',
  'packages/node_modules/of-linked/index.js',
])('changes if %s is edited, although its size and time stay the same', (path) => {
  const { atime, mtime } = statSync(pathOf(path));
  write(path, '21');
  utimesSync(pathOf(path), atime, mtime);
  expect(version()).not.toBe(original);
  write(path, '19');
  expect(version()).toBe(original);
});

it('changes if a file is renamed, deleted or added, and if the end of a large file changes', () => {
  const versions = [original];
  for (const change of [
    () => renameSync(pathOf('app/rates.json'), pathOf('app/rates2.json')),
    () => rmSync(pathOf('app/rates2.json')),
    () => write('app/large', `${' '.repeat(2 ** 20)}1`),
    () => write('app/large', `${' '.repeat(2 ** 20)}2`),
  ]) {
    change();
    versions.push(version());
  }
  expect(new Set(versions).size).toBe(5);
});

it.each([
  ['a variable', { env: { RATE: '21' } }],
  ['a new variable', { env: { PORTION: '' } }],
  ['the time zone', { env: { TZ: 'Asia/Tokyo' } }],
  ['the locale', { env: { LANG: 'sv_SE.UTF-8' } }],
  ['an argument', { args: ['app/main.mjs', '--rate=21'] }],
  ['a flag of Node', { args: ['--conditions=next', 'app/main.mjs'] }],
  ['the main script', { args: ['app/worker.mjs'] }],
])('changes with %s', (_, settings) => {
  expect(version(settings)).not.toBe(original);
});

it("changes with the machine's time zone and with Node's version, which no variable shows", () => {
  const pretend = `
    const { PORT: difference } = process.env;
    if (difference === 'zone') process.env.TZ = 'Asia/Tokyo';
    // A variable of the same name in a plain object does not reach Node's time zone.
    process.env = {};
    if (difference === 'node') Object.defineProperty(process.versions, 'node', { value: '99.0.0' });`;
  write('app/main.mjs', program([], pretend));
  const versions = ['none', 'other', 'zone', 'node'].map((PORT) => version({ env: { PORT } }));
  expect(versions[1]).toBe(versions[0]);
  expect(new Set(versions).size).toBe(3);
});

it('is the same for a copy on another machine, whatever the program has written', () => {
  for (const path of ['app/data/2', 'app/server.log', 'app/nohup.out', 'app/.git/FETCH_HEAD']) write(path, 'new');
  const cwd = join(testFolder(), 'releases', '2');
  cpSync(workspace, cwd, { recursive: true, verbatimSymlinks: true });
  const machine = { PORT: '3001', AWS_REGION: 'eu', HOSTNAME: 'b', PWD: cwd, MEMOIR_RESTARTS: '2' };
  const systemd = { INVOCATION_ID: 'f00d', JOURNAL_STREAM: '8:1234', SYSTEMD_EXEC_PID: '77' };
  expect(version({ cwd, env: { ...machine, ...systemd } })).toBe(original);
});

it("is the same on all nodes of the starter's cluster, and changes with their common settings", async () => {
  const starter = await buildProgram('cli/starter/code-version.ts');
  cpSync(dirname(starter), pathOf('app/server'), { recursive: true });
  write(
    'app/server/main.mjs',
    `import { withCodeVersion } from './code-version.mjs';
    console.log(withCodeVersion({ isDeployed: true, dir: process.env.DATA_DIR }).codeVersion);`,
  );
  const ofNode = (n: number, common = {}) => {
    const folders = { DATA_DIR: `app/data-${n}`, TLS_DIR: `app/tls-${n}` };
    const network = { NODE_ID: `tasks-${n}`, HOST: `127.0.0.${n}`, PORT: `300${n}`, ADMIN_PORT: `940${n}` };
    const backup = n === 1 && { BACKUP_URL: 's3://bucket', AWS_REGION: 'eu' };
    for (const folder of Object.values(folders)) write(`${folder}/file`, String(n));
    write('app/server/.env', `NODE_ID=tasks-${n}`);
    const found = version({ args: ['app/server/main.mjs'], env: { ...folders, ...network, ...backup, ...common } });
    for (const folder of Object.values(folders)) rmSync(pathOf(folder), { recursive: true });
    return found;
  };
  expect(ofNode(1)).toBe('undefined');
  write('app/package.json', '{}');
  expect(ofNode(2)).toBe(ofNode(1));
  expect(ofNode(1, { APP_ENV: 'staging' })).not.toBe(ofNode(1));
});

it('covers an ignored folder that has the main script', () => {
  write('app/server/main.mjs', program(['server']).replace('import.meta.dirname', "'app'"));
  const before = version({ args: ['app/server/main.mjs'] });
  write('app/server/fold.mjs', '21');
  expect(version({ args: ['app/server/main.mjs'] })).not.toBe(before);
});

it('is undefined if a file has changed since the process started', () => {
  write('app/main.mjs', program([], `writeFileSync('app/rates.json', '21');`));
  expect(version()).toBe('undefined');
});

it('refuses a missing project and an unknown option', () => {
  expect(() => deployedCodeVersion({ project: pathOf('missing') })).toThrow('project must be an existing folder');
  expect(() => deployedCodeVersion({ project: workspace, ignore: [] } as never)).toThrow('ignore');
});
