import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { buildGo, goVersions } from '../harness/go.js';
import { build, ROOT } from '../harness/launch.js';
import { run, versionIn } from '../peers/prepare.js';
import { KINDS } from './kinds.js';
import { BBOLT, HERE } from './places.js';

/**
 * The command that installs stores for Node. Except for better-sqlite3, they have prebuilt binaries and need no install
 * script. `npm ci` rejects a lock file that lacks binaries for other platforms, so this uses `npm install`.
 */
function installCommand(packages: readonly string[]): string {
  const install = 'npm install --prefix bench/durable --no-save --no-audit --no-fund --ignore-scripts';
  const compile = 'npm rebuild --prefix bench/durable better-sqlite3';
  return packages.includes('better-sqlite3') ? `${install} && ${compile}` : install;
}

/** Installs and builds the peers. Returns their versions. */
export function prepare(peers: readonly string[]): Readonly<Record<string, string>> {
  const versions: Record<string, string> = {};
  if (peers.includes('bbolt')) {
    buildGo(join(HERE, 'go'), BBOLT);
    Object.assign(versions, goVersions(BBOLT, { bbolt: 'go.etcd.io/bbolt' }));
  }
  const packages = KINDS.flatMap(({ name, package: needed }) => (peers.includes(name) ? (needed ?? []) : []));
  if (!packages.every(isInstalled)) run('sh', ['-c', installCommand(packages)], ROOT);
  build();
  return { ...versions, ...versionsOf(packages) };
}

/** Whether a store for Node can run. */
export function isInstalled(name: string): boolean {
  return existsSync(join(folderOf(name), name === 'better-sqlite3' ? 'build/Release/better_sqlite3.node' : ''));
}

function versionsOf(packages: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(packages.map((name) => [name, versionIn(folderOf(name))]));
}

function folderOf(name: string): string {
  return join(HERE, 'node_modules', name);
}
