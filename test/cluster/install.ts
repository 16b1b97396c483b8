import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import { buildSync } from 'esbuild';
import type { TestProject } from 'vitest/node';

import manifest from '../../package.json' with { type: 'json' };
import { root } from '../support/repository/repository.js';

declare module 'vitest' {
  export interface ProvidedContext {
    /** A project that has installed the package, with the programs and client.ts compiled. */
    readonly installed: string;
    readonly tarball: string;
  }
}

/** Installs the package as a user does, and builds raftd. MEMOIR_TARBALL names a tarball, which saves packing one. */
export function setup(project: TestProject): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'memoir-installed-'));
  const npm = (args: readonly string[], cwd = folder) => execFileSync('npm', args, { cwd, encoding: 'utf8' }).trim();
  const pack = () => join(folder, npm(['pack', '--silent', '--pack-destination', folder], root));
  const peers = (['fp-ts', 'io-ts', 'rxjs', 'zod'] as const).map((name) => `${name}@${manifest.devDependencies[name]}`);
  writeFileSync(join(folder, 'package.json'), '{"private":true,"type":"module"}');
  const tarball = resolve(process.env['MEMOIR_TARBALL'] ?? pack());
  const install = ['install', '--silent', '--prefer-offline', '--no-audit', '--no-fund', tarball, ...peers];
  execFileSync(process.execPath, [join(root, 'scripts/check/install-packages.mjs'), ...install], { cwd: folder });
  npm(['exec', '--offline', '--', 'memoir-raftd', 'build']);
  const entryPoints = ['program.ts', 'shop-program.ts', 'client.ts'].map((name) => join(import.meta.dirname, name));
  // Without the paths of tsconfig.json, which lead to the sources.
  const options = { bundle: true, format: 'esm', packages: 'external', target: 'node20', tsconfigRaw: {} } as const;
  buildSync({ ...options, entryPoints, outdir: folder });
  buildReleased('7e9f0c6d', join(folder, '0.5'), ['--modules']);
  buildReleased('6a2800aa', join(folder, '0.6'), []);
  if (process.env['MEMOIR_SECONDS'] !== undefined) buildReleased('9458382b', join(folder, '0.9'));
  project.provide('tarball', tarball);
  project.provide('installed', folder);
  return () => rmSync(folder, { recursive: true });
}

/** Builds program.ts with the sources of an earlier commit. @param flags for its raftd, built only with them */
function buildReleased(commit: string, folder: string, flags?: readonly string[]): void {
  mkdirSync(folder);
  const archive = join(folder, 'sources.tar');
  execFileSync('git', ['archive', '--output', archive, commit, 'src', 'raftd', 'tsconfig.json'], { cwd: root });
  execFileSync('tar', ['-xf', archive], { cwd: folder });
  if (flags !== undefined) execFileSync(process.execPath, ['raftd/build.mjs', 'build', ...flags], { cwd: folder });
  buildSync({
    entryPoints: [join(import.meta.dirname, 'program.ts')],
    outdir: folder,
    tsconfig: join(folder, 'tsconfig.json'),
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    nodePaths: [join(root, 'node_modules')],
    // avsc calls `require`.
    banner: { js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);" },
    external: ['fp-ts', 'io-ts', 'rxjs'],
  });
}
