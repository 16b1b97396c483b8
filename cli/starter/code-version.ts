import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';

import { deployedCodeVersion } from 'memoir/server/node';

import type { Config } from './config.ts';

/** These differ between the servers of one release. A projection must not depend on them. */
const MACHINE_VARIABLES = [
  ['HOST', 'PORT', 'ADMIN_PORT', 'NODE_ID', 'MEMBERS'],
  ['DATA_DIR', 'DEPLOY_DIR', 'TLS_DIR'],
  ['BACKUP_URL', 'BACKUP_TAKEOVER_MS', 'AWS_*'],
].flat();

/**
 * Adds a digest of the project's files, the environment variables, the time zone and Node's version. While the digest
 * stays the same, a restart does not compute the projections again. Call this after you have loaded all settings.
 */
export function withCodeVersion<C extends Config>(config: C): C {
  const project = join(import.meta.dirname, '..');
  // A bundle can lie anywhere, so the folder above it need not be the project. Give it a `codeVersion` of your own.
  if (!config.isDeployed || !existsSync(join(project, 'package.json'))) return config;
  const ownPaths = ['.env', 'data', 'tls'].map((name) => join(import.meta.dirname, name));
  const folders = [config.dir, process.env['DEPLOY_DIR'], process.env['TLS_DIR']].filter((path) => path !== undefined);
  const codeVersion = deployedCodeVersion({
    project,
    // Add any other folder in the project to which the server writes, such as one for uploads.
    ignorePaths: [...ownPaths, ...folders.map((path) => resolve(path))],
    ignoreVariables: MACHINE_VARIABLES,
  });
  return { ...config, codeVersion };
}
