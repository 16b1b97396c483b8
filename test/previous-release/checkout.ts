import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { root } from '../support/repository/repository.js';
import { type Release, readRelease } from './release.js';

/** The name under which the new package is installed. The checkout resolves `memoir` to its own `src`. */
const PACKAGE = 'new-memoir';

/** These prepare or inspect the internals of the release, for all tests. */
const INTERNAL_SETUP = ['check-stores', 'check-waits', 'check-warnings', 'stop-waits'].map(
  (name) => `test/support/setup/${name}.ts`,
);

/** Checks out a release with its own dependencies, and replaces its implementation by a tarball. */
export function checkOut(commit: string, folder: string, tarball: string): Release {
  const run = (command: string, ...args: string[]) => execFileSync(command, args, { cwd: folder, stdio: 'inherit' });
  // With the history, which `npm start` reads.
  run('git', 'clone', '--quiet', '--no-checkout', root, '.');
  run('git', 'checkout', '--quiet', commit);
  const options = ['--no-save', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'];
  run('npm', 'install', ...options, `${PACKAGE}@file:${tarball}`);
  const release = readRelease(folder);
  replaceSources(folder, release);
  replaceBuild(folder);
  return release;
}

/** No code of the release remains: a source keeps only the examples in its comments, and forwards its public names. */
function replaceSources(folder: string, { files, publicNames }: Release): void {
  for (const [path, { examples }] of files) {
    if (!path.startsWith('src/')) continue;
    const exports = [...(publicNames.get(path) ?? [])].map(
      ([local, { entry, name, kind }]) =>
        `export ${kind === 'type' ? 'type ' : ''}{ ${name} as ${local} } from '${entry.replace('.', PACKAGE)}';`,
    );
    writeFileSync(join(folder, path), [...examples, ...exports].join('\n'));
  }
  for (const path of INTERNAL_SETUP) writeFileSync(join(folder, path), '');
}

/** For the examples and tests that build the package, its page or raftd first. */
function replaceBuild(folder: string): void {
  const installed = join(folder, 'node_modules', PACKAGE);
  const manifestOf = (dir: string) => JSON.parse(readFileSync(join(dir, 'package.json'), 'utf8'));
  const manifest = manifestOf(folder);
  const { exports, imports } = manifestOf(installed);
  const scripts = { ...manifest.scripts, build: 'exit 0' };
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ ...manifest, exports, imports, scripts }));
  // Releases up to 0.9 have no folders in `scripts`.
  const buildScripts = existsSync(join(folder, 'scripts/build')) ? 'scripts/build' : 'scripts';
  writeFileSync(join(folder, buildScripts, 'build-page.mjs'), '');
  cpSync(join(installed, 'dist'), join(folder, 'dist'), { recursive: true });
  rmSync(join(folder, 'raftd'), { recursive: true });
  // Both must find the same binary. The checkout gets the real folder, since `npm pack` leaves out symbolic links.
  renameSync(join(installed, 'raftd'), join(folder, 'raftd'));
  symlinkSync(join(folder, 'raftd'), join(installed, 'raftd'));
}
