import { execFile } from 'node:child_process';
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

import { expect, inject } from 'vitest';

import { root } from '../../../support/repository/repository.js';

export type Variables = Readonly<Record<string, string>>;

/** `podSpecs` needs this package in the project. */
export const YAML = 'yaml@2.9.1';
const VALIDATORS = ['dockerfile-utils@0.16.3', 'kubernetes-types@1.30.0', YAML];
const NPM = { npm_config_prefer_offline: 'true', npm_config_audit: 'false', npm_config_fund: 'false' };
const INSTALLER = join(root, 'scripts/check/install-packages.mjs');

/** Runs a shell command, and returns its output. A failure has the output in its message. */
export async function shell(command: string, cwd: string, variables: Variables = {}): Promise<string> {
  const env = { ...process.env, ...NPM, ...variables, INSTALLER };
  const withInstaller = command.replaceAll(/\bnpm (?=install|ci)/g, 'node "$INSTALLER" ');
  try {
    return (await promisify(execFile)('sh', ['-c', withInstaller], { cwd, env })).stdout;
  } catch (error) {
    const { message, stdout } = error as Error & { stdout: string };
    throw new Error(`${message}\n${stdout}`, { cause: error });
  }
}

/**
 * Creates a project with the cluster starter in `server`, and the plain one in `single`. As in the README, memoir is
 * installed from a tarball outside the project. That is deleted afterwards, since a build cannot see it.
 */
export async function createProject(dir: string): Promise<void> {
  const tarball = `${dir}-memoir.tgz`;
  mkdirSync(dir);
  copyFileSync(inject('tarball'), tarball);
  const steps = [
    'umask 077',
    `echo '{"type":"commonjs"}' > package.json`,
    `npm install ${tarball} io-ts fp-ts rxjs zod`,
    'node_modules/.bin/memoir init --cluster',
    'node_modules/.bin/memoir init --folder single',
    `npm install --save-dev ${VALIDATORS.join(' ')}`,
  ];
  await shell(steps.join(' && '), dir);
  rmSync(tarball);
}

/** Runs the README's commands that create the certificates and the secrets. */
export async function prepareDeploy(project: string): Promise<void> {
  const [, firstDeploy] = /## Deploy.*?```sh(.*?)```/s.exec(readFileSync(join(project, 'server/README.md'), 'utf8'))!;
  await shell(`set -e; ${firstDeploy!.replace('certificates', 'certificates 127.0.0.1 db.example')}`, project);
}

/** Replaces a text in a file, and returns a function that restores the file. */
export function edit(path: string, from: string, to: string): () => void {
  const text = readFileSync(path, 'utf8');
  expect(text).toContain(from);
  writeFileSync(path, text.replace(from, to));
  return () => writeFileSync(path, text);
}
