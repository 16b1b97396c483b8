import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import type { TestProject } from 'vitest/node';

import { currentTarball, installPackage, installWithNpm, pack } from '../../../package/cluster/install.js';
import { root } from '../../../support/repository/repository.js';
import { PREVIOUS_COMMIT } from '../upgrade-steps.js';

declare module 'vitest' {
  export interface ProvidedContext {
    readonly previousTarball: string;
  }
}

const PROGRAMS = ['../../../package/cluster/program.ts', '../../../package/cluster/client.ts', 'store-program.ts'].map(
  (path) => join(import.meta.dirname, path),
);

/** Installs the current package, and the previous release in a subfolder. MEMOIR_PREVIOUS_TARBALL saves its build. */
export function setup(project: TestProject): () => void {
  const folder = mkdtempSync(join(tmpdir(), 'memoir-mixed-'));
  const tarball = currentTarball(folder);
  installPackage(tarball, folder, PROGRAMS);
  const previous = join(folder, 'previous');
  mkdirSync(previous);
  const previousTarball = resolve(process.env['MEMOIR_PREVIOUS_TARBALL'] ?? packCommit(PREVIOUS_COMMIT, previous));
  installPackage(previousTarball, previous, PROGRAMS);
  project.provide('installed', folder);
  project.provide('tarball', tarball);
  project.provide('previousTarball', previousTarball);
  return () => rmSync(folder, { recursive: true });
}

/** Builds a commit with its own dependencies, and returns the path of its tarball in the folder. */
function packCommit(commit: string, folder: string): string {
  const checkout = mkdtempSync(join(tmpdir(), 'memoir-checkout-'));
  try {
    execFileSync('git', ['clone', '--quiet', '--no-checkout', root, checkout]);
    execFileSync('git', ['checkout', '--quiet', commit], { cwd: checkout });
    installWithNpm(checkout, 'ci', '--ignore-scripts');
    return pack(checkout, folder);
  } finally {
    rmSync(checkout, { recursive: true });
  }
}
