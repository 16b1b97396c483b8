import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, posix, sep } from 'node:path';

import { expect, it, onTestFinished } from 'vitest';

import { filesIn, root } from './support/repository/repository.js';

/** The layers below the entry `memoir`. Each may import only from those before it. */
const LAYERS = ['platform', 'codecs', 'log', 'projections', 'txn', 'store', 'features', 'full-store'];
const OUTER = ['commands', 'control', 'fp', 'fsm', 'inspector', 'metrics', 'mirror', 'server', 'testing'];

/** The problems that oxlint finds in files with the rules of this repository: `path: rule`. */
function lint(files: Readonly<Record<string, string>>): string[] {
  // To find cycles, each file needs one path. On Windows, that of the temporary folder can be a short form.
  const folder = realpathSync.native(mkdtempSync(join(tmpdir(), 'memoir-imports-')));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const config = readFileSync(join(root, '.oxlintrc.json'), 'utf8');
  writeFileSync(join(folder, '.oxlintrc.json'), config.replace('"typeAware": true', '"typeAware": false'));
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  const args = [join(root, 'node_modules/oxlint/bin/oxlint'), '--format', 'unix'];
  const { stdout } = spawnSync(process.execPath, args, { cwd: folder, encoding: 'utf8' });
  return [...stdout.matchAll(/^(\S+?):\d+:\d+: .*\((\S+)\)\]$/gm)]
    .map((found) => `${found[1]!.replaceAll(sep, '/')}: ${found[2]}`)
    .toSorted();
}

it('every folder of src belongs to a layer', () => {
  const folders = readdirSync(join(root, 'src'), { withFileTypes: true }).filter((entry) => entry.isDirectory());
  expect([...LAYERS, 'entries', 'protocol', 'query', 'replay', 'stores', 'client', 'react', ...OUTER]).toEqual(
    expect.arrayContaining(folders.map(({ name }) => name)),
  );
});

it('a folder may import only from lower layers, and outer ones only from the public entry', () => {
  const files: Record<string, string> = {};
  const forbidden: string[] = [];
  for (const [level, from] of [...LAYERS, ...OUTER].entries())
    for (const [other, to] of LAYERS.entries()) {
      const path = `src/${from}/imports-${to}.ts`;
      files[path] = `export type { A } from '../${to}/a.js';\n`;
      if (other > level || level >= LAYERS.length) forbidden.push(`${path}: no-restricted-imports`);
    }
  expect(lint(files)).toEqual(forbidden.toSorted());
});

it('queries may import the layers up to the tables, and no store or feature', () => {
  const allowed = ['platform/a', 'codecs/a', 'projections/a', 'entries/core'];
  const forbidden = ['txn/a', 'store/a', 'features/a', 'full-store/a', 'entries/index'];
  const pathOf = (to: string) => `src/query/imports-${to.replace('/', '-')}.ts`;
  const files = [...allowed, ...forbidden].map((to) => [pathOf(to), `export type { A } from '../${to}.js';\n`]);
  expect(lint(Object.fromEntries(files))).toEqual(
    forbidden.map((to) => `${pathOf(to)}: no-restricted-imports`).toSorted(),
  );
});

it('the protocol, which clients share with the server, may import neither a store nor the server', () => {
  const forbidden = ['txn', 'store', 'features', 'full-store', 'server'];
  const pathOf = (to: string) => `src/protocol/imports-${to}.ts`;
  const files = ['codecs', 'log', ...forbidden].map((to) => [pathOf(to), `export type { A } from '../${to}/a.js';\n`]);
  expect(lint(Object.fromEntries(files))).toEqual(
    forbidden.map((to) => `${pathOf(to)}: no-restricted-imports`).toSorted(),
  );
});

it('the hooks may import the core, and not the full store', () => {
  const files = ['entries/core', 'entries/client', 'entries/index', 'store/a'].map((to, i) => [
    `src/react/imports-${i}.ts`,
    `export type { A } from '../${to}.js';\n`,
  ]);
  expect(lint(Object.fromEntries(files))).toEqual(
    [2, 3].map((i) => `src/react/imports-${i}.ts: no-restricted-imports`),
  );
});

it('the core may have no import cycles, and use no packages or globals of a platform', () => {
  const found = lint({
    'src/log/a.ts': "import type { B } from './b.js';\nexport type A = B[];\n",
    'src/log/b.ts': "import type { A } from './a.js';\nexport type B = A[];\n",
    'src/log/disk.ts': "export { readFileSync } from 'node:fs';\n",
    'src/log/avro.ts': "export type { Type } from 'avsc';\n",
    'src/log/clock.ts': 'export const now = Date.now();\n',
    'src/log/timer.ts': 'setTimeout(() => {}, 1);\n',
    'src/platform/platform.ts': 'export const now = Date.now();\n',
  });
  expect(found).toEqual([
    'src/log/a.ts: no-cycle',
    'src/log/avro.ts: no-restricted-imports',
    'src/log/b.ts: no-cycle',
    'src/log/clock.ts: no-restricted-properties',
    'src/log/disk.ts: no-nodejs-modules',
    'src/log/timer.ts: no-restricted-globals',
  ]);
});

it('a feature imports only those that the architecture page lists before it', () => {
  const page = readFileSync(join(root, 'docs/architecture.md'), 'utf8');
  const order = [...page.matchAll(/^\| `features\/([\w-]+)`/gm)].map((row) => row[1]!);
  expect(order.toSorted()).toEqual(readdirSync(join(root, 'src/features')).toSorted());
  const rankOf = (path: string) => order.indexOf(/^src\/features\/([\w-]+)/.exec(path)?.[1] ?? '');
  const forbidden = filesIn('src/features').flatMap(({ path, text }) =>
    [...text.matchAll(/ from '(\.[^']+)'/g)]
      .map((found) => posix.join(posix.dirname(path), found[1]!))
      .filter((target) => rankOf(target) > rankOf(path))
      .map((target) => `${path} imports ${target}`),
  );
  expect(forbidden).toEqual([]);
});
