import { copyFileSync, cpSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { expect, inject } from 'vitest';

import { shell, YAML } from '../../../package/cluster/starter/project.js';
import { fromChangelog } from '../upgrade-steps.js';

const [OLD_TARBALL, NEW_TARBALL] = ['memoir-0.14.0.tgz', 'memoir-0.15.0.tgz'];

/** Creates a starter with the previous release. */
export async function createProject(project: string, flags: string): Promise<void> {
  mkdirSync(project);
  copyFileSync(inject('previousTarball'), join(project, OLD_TARBALL));
  await shell(`echo {} > package.json && npm install ./${OLD_TARBALL} io-ts fp-ts rxjs zod`, project);
  await shell(`npx --no-install memoir init ${flags} && npm install --save-dev ${YAML}`, project);
}

/** Copies a project, whose processes keep running, and does the steps that both starters share. */
export async function upgradeCopy(old: string, project: string): Promise<void> {
  cpSync(old, project, { recursive: true, verbatimSymlinks: true });
  copyFileSync(inject('tarball'), join(project, NEW_TARBALL));
  await shell(fromChangelog(`npm install ./${NEW_TARBALL}`), project);
  rmSync(join(project, OLD_TARBALL));
  expect(readFileSync(join(project, 'package-lock.json'), 'utf8')).not.toContain(OLD_TARBALL);
}
