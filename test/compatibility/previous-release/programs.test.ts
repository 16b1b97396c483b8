// The documented programs of the previous release, with the changelog's steps applied, against the new package.
// If one fails, fix the package, or add a step to CHANGELOG.md and its edit to upgrade-steps.ts.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { beforeAll, expect, it } from 'vitest';

import { currentTarball } from '../../package/cluster/install.js';
import { suiteFolder } from '../../support/folders/temporary-folders.js';
import { blocksIn, claimsIn, instrumented, isRun, type DocBlock } from '../../support/repository/doc-blocks.js';
import { root } from '../../support/repository/repository.js';
import { EDITS, fromChangelog, PREVIOUS_COMMIT, type Edit } from './upgrade-steps.js';

/** The example `cluster` starts its databases with these helpers of the tests. */
const PATHS = ['README.md', 'docs', 'examples', 'package.json', 'tsconfig.json', 'test/support/databases'];

/** The other examples never end, take minutes, or have no program, and are only compiled. */
const EXAMPLES = [
  'wallet',
  'task-server',
  'bank/main',
  'bank/incident',
  'shop/main',
  ...['attachments', 'documents', 'locks', 'login', 'permissions', 'presence', 'statecharts'].map(
    (one) => `recipes/${one}`,
  ),
  'git-time-machine/main',
  'helpdesk/main',
  'raft-task-server/main',
  'cluster/main',
];

/** Packages that a page imports, but that this repository does not install. They get no types. */
const MISSING_PACKAGES = ['cloudevents'];

const folder = suiteFolder();
const read = (path: string) => readFileSync(join(folder, path), 'utf8');
const write = (path: string, text: string) => writeFileSync(join(folder, path), text);
const usedEdits = new Set<Edit>();
let blocks: readonly DocBlock[];

function node(...args: readonly string[]) {
  const env = { ...process.env, APP_ENV: 'development', NO_COLOR: '1', NODE_OPTIONS: '' };
  return spawnSync(process.execPath, args, { cwd: folder, env, encoding: 'utf8', timeout: 300_000 });
}

/** Installs the new package. All other packages are those of this repository. */
function install(): void {
  const packages = join(folder, 'node_modules');
  mkdirSync(packages);
  execFileSync('tar', ['-xf', currentTarball(folder)], { cwd: packages });
  renameSync(join(packages, 'package'), join(packages, 'memoir'));
  for (const name of readdirSync(join(root, 'node_modules')))
    if (name !== 'memoir') symlinkSync(join(root, 'node_modules', name), join(packages, name));
  execFileSync(process.execPath, ['memoir/raftd/build.mjs', 'build'], { cwd: packages });
  write('package.json', '{"private":true,"type":"module"}');
}

function upgraded(path: string, code: string): string {
  let text = code;
  for (const edit of EDITS.filter((one) => (one.path ?? path) === path)) {
    const before = text;
    text = text.replaceAll(edit.from, edit.to);
    if (text !== before) usedEdits.add(edit);
  }
  return text;
}

beforeAll(() => {
  const input = execFileSync('git', ['archive', PREVIOUS_COMMIT, ...PATHS], { cwd: root, maxBuffer: Infinity });
  execFileSync('tar', ['-x'], { cwd: folder, input });
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  install();

  for (const path of paths.filter((one) => /^examples\/.*\.tsx?$/.test(one))) write(path, upgraded(path, read(path)));
  blocks = paths
    .filter((path) => /^(README|docs\/.*|examples\/recipes\/.*)\.md$/.test(path))
    .flatMap((path) => blocksIn({ path, text: read(path) }).map((one) => ({ ...one, code: upgraded(path, one.code) })))
    .filter(({ ignored }) => ignored === undefined);
  // With the line numbers of the page, so that errors name them.
  for (const [i, { line, code }] of blocks.entries())
    write(`block-${i}.ts`, `${'\n'.repeat(line - 1)}${code}\nexport {};\n`);

  const { compilerOptions, exclude } = JSON.parse(read('tsconfig.json')) as Record<string, object>;
  const options = { ...compilerOptions, paths: {}, noUnusedLocals: false, noUnusedParameters: false };
  write('missing.d.ts', MISSING_PACKAGES.map((name) => `declare module '${name}';\n`).join(''));
  const include = ['block-*.ts', 'missing.d.ts', 'examples'];
  write('tsconfig.json', JSON.stringify({ compilerOptions: options, include, exclude }));
});

it('needs each edit, and finds its step in the changelog', () => {
  for (const { step } of EDITS) fromChangelog(step);
  expect(EDITS.filter((edit) => !usedEdits.has(edit))).toEqual([]);
});

it.each(['.', 'examples/helpdesk/page'])('compiles the programs in %s', (project) => {
  const { status, stdout } = node('node_modules/typescript/bin/tsc', '-p', project, '--pretty', 'false');
  const pageOf = (_: string, i: string) => blocks[Number(i)]!.name.replace(/:\d+$/, '');
  expect([stdout.replaceAll(/^block-(\d+)\.ts/gm, pageOf), status]).toEqual(['', 0]);
});

it('runs the programs of the README and the manual, with the output that they show', () => {
  const programs = blocks.filter(isRun);
  expect(programs.length).toBeGreaterThan(30);
  for (const [i, block] of programs.entries()) write(`run-${i}.ts`, instrumented(block, i));
  const files = programs.map((_, i) => join(folder, `run-${i}.ts`));
  const runner = join(root, 'test/support/repository/run-blocks.mjs');
  const { status, stderr } = node('--import', 'tsx', runner, join(folder, 'reports.json'), ...files);
  expect(status, stderr).toBe(0);
  expect.soft(stderr).not.toContain('memoir: warning');

  const reports = JSON.parse(read('reports.json')) as { lines: string[]; claims: string[][]; error?: string }[];
  for (const [i, block] of programs.entries()) {
    const { lines, claims, error } = reports[i]!;
    const printed = claimsIn(block).map((_, at) => claims[at]?.join(', then '));
    expect.soft({ error, printed, output: block.output && lines.join('\n') }, block.name).toEqual({
      printed: claimsIn(block).map(({ expected }) => expected),
      output: block.output,
    });
  }
});

it.each(EXAMPLES)('runs examples/%s.ts', (name) => {
  const { status, stderr } = node(`examples/${name}.ts`);
  expect(status, stderr).toBe(0);
});
