// Runs the examples of the previous release, and its tests that use only public names, unedited against a new package.
// The arguments are its tarball, and optionally the parts to run. Exactly the failures in differences.ts must occur.
// MEMOIR_PREVIOUS chooses an older release by its version.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import { checkOut } from './checkout.js';
import { chosenRelease } from './differences.js';
import { isPublicTest } from './release.js';
import type { Outcome } from './reporter.js';

/** The release's tests run the other examples, except inspector.ts, which never ends and is only compiled. */
const EXAMPLES = [
  'npx tsc -p examples',
  'npx tsc -p examples/helpdesk/page',
  'npm start',
  'npm run example:helpdesk -- helpdesk-data', // the default folder may have the data of another version
  'npm run example:raft',
  'npm run example:cluster',
  'npm run example:cluster postgres',
];

/** These import `memoir/avro`, whose bundle is for Node only in every release. The part `quick` runs them. */
const NODE_ONLY = ['value-coder', 'values/absent-fields', 'values/overlapping-unions'];

const { commit, projects, differences } = chosenRelease();
const allParts = ['examples', ...projects];

const [tarball, ...chosen] = process.argv.slice(2);
if (tarball === undefined || !existsSync(tarball) || chosen.some((part) => !allParts.includes(part))) {
  console.error(`usage: npm run test:previous -- TARBALL [PART...], where the parts are: ${allParts.join(' ')}`);
  process.exit(2);
}
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'memoir-previous-')));
const env = { ...process.env, MEMOIR_TARBALL: resolve(tarball) };
const passes = ([command, ...args]: readonly string[]) =>
  spawnSync(command!, args, { cwd: folder, env, stdio: 'inherit' }).status === 0;

function runExamples(): Outcome[] {
  const config = { extends: '../tsconfig.json', include: ['.', '../src/entries'] };
  const file = join(folder, 'examples/tsconfig.json');
  writeFileSync(file, JSON.stringify(config));
  const outcomes = EXAMPLES.map((name) => ({ name, hasPassed: passes(name.split(' ')) }));
  // A test of the release refuses untracked files among the examples.
  rmSync(file);
  return outcomes;
}

function runProject(project: string): Outcome[] {
  if (project === 'browser') for (const name of NODE_ONLY) rmSync(join(folder, `test/unit/codecs/${name}.test.ts`));
  const file = join(folder, 'outcomes.json');
  writeFileSync(file, '[]');
  const reporters = ['--reporter=default', `--reporter=${join(import.meta.dirname, 'reporter.ts')}`];
  const hasPassed = passes(['npx', 'vitest', 'run', '--project', project, ...reporters]);
  const outcomes = JSON.parse(readFileSync(file, 'utf8')) as Outcome[];
  const isExplained = hasPassed ? outcomes.length > 0 : outcomes.some((one) => !one.hasPassed);
  return isExplained ? outcomes : [...outcomes, { name: `the project ${project}`, hasPassed: false }];
}

function report(outcomes: readonly Outcome[]): void {
  const failed = outcomes.filter(({ hasPassed }) => !hasPassed).map(({ name }) => name);
  const intended = differences.map(({ name }) => name);
  const broken = failed.filter((name) => !intended.includes(name));
  const stale = chosen.length > 0 ? [] : intended.filter((name) => !failed.includes(name));
  for (const name of broken) console.log(`BROKEN ${name}`);
  for (const name of stale) console.log(`STALE ${name}: it does not fail, so remove it from differences.ts`);
  const passed = outcomes.length - failed.length;
  console.log(`previous release: ${passed} work, ${failed.length - broken.length} differ, ${broken.length} are broken`);
  if (broken.length + stale.length > 0) process.exitCode = 1;
}

try {
  const release = checkOut(commit, folder, env.MEMOIR_TARBALL);
  for (const path of release.files.keys())
    if (/\.test(-d)?\.ts$/.test(path) && !isPublicTest(path, release)) rmSync(join(folder, path));
  const parts = allParts.filter((part) => chosen.length === 0 || chosen.includes(part));
  report(parts.flatMap((part) => (part === 'examples' ? runExamples() : runProject(part))));
} finally {
  rmSync(folder, { recursive: true, force: true });
}
