import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import { buildSync } from 'esbuild';
import type { TestProject } from 'vitest/node';

import manifest from '../../../package.json' with { type: 'json' };
import { root } from '../../support/repository/repository.js';

declare module 'vitest' {
  export interface ProvidedContext {
    /** A project that has installed the package, with the programs and client.ts compiled. */
    readonly installed: string;
    readonly tarball: string;
  }
}

const PEERS = ['fp-ts', 'io-ts', 'pg', 'rxjs', 'zod'] as const;

export function setup(project: TestProject): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'memoir-installed-'));
  const tarball = currentTarball(folder);
  const programs = ['program.ts', 'shop-program.ts', 'locks-program.ts', 'client.ts'].map((name) =>
    join(import.meta.dirname, name),
  );
  installPackage(tarball, folder, programs);
  project.provide('tarball', tarball);
  project.provide('installed', folder);
  return () => rmSync(folder, { recursive: true });
}

/** MEMOIR_TARBALL names a tarball, which saves packing one into the folder. */
export const currentTarball = (folder: string): string => resolve(process.env['MEMOIR_TARBALL'] ?? pack(root, folder));

/** Builds a checkout, and returns the path of its tarball in the folder. */
export function pack(checkout: string, folder: string): string {
  const args = ['pack', '--silent', '--pack-destination', folder];
  return join(folder, execFileSync('npm', args, { cwd: checkout, encoding: 'utf8' }).trim());
}

/** Runs `npm install` or `npm ci`. */
export function installWithNpm(folder: string, ...args: readonly string[]): void {
  const options = ['--silent', '--prefer-offline', '--no-audit', '--no-fund'];
  execFileSync(process.execPath, [join(root, 'scripts/check/install-packages.mjs'), ...args, ...options], {
    cwd: folder,
  });
}

/** Installs a tarball as a user does, builds its raftd, and compiles programs that import it. */
export function installPackage(tarball: string, folder: string, programs: readonly string[]): void {
  const peers = PEERS.map((name) => `${name}@${manifest.devDependencies[name]}`);
  writeFileSync(join(folder, 'package.json'), '{"private":true,"type":"module"}');
  installWithNpm(folder, 'install', tarball, ...peers);
  execFileSync('npm', ['exec', '--offline', '--', 'memoir-raftd', 'build'], { cwd: folder });
  // Without the paths of tsconfig.json, which lead to the sources.
  const options = { bundle: true, format: 'esm', packages: 'external', target: 'node26', tsconfigRaw: {} } as const;
  buildSync({ ...options, entryPoints: [...programs], entryNames: '[name]', outdir: folder });
}
