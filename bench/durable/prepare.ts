import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { buildGo, goVersions } from '../harness/go.js';
import { build } from '../harness/launch.js';
import { installPeers, versionIn } from '../peers/prepare.js';
import { KINDS } from './kinds.js';
import { BBOLT, HERE } from './places.js';

/** Installs and builds the peers. Returns their versions. */
export function prepare(peers: readonly string[]): Readonly<Record<string, string>> {
  const versions: Record<string, string> = {};
  if (peers.includes('bbolt')) {
    buildGo(join(HERE, 'go'), BBOLT);
    Object.assign(versions, goVersions(BBOLT, { bbolt: 'go.etcd.io/bbolt' }));
  }
  const packages = KINDS.flatMap(({ name, package: needed }) => (peers.includes(name) ? (needed ?? []) : []));
  if (!packages.every(isInstalled)) installPeers(HERE);
  build();
  return { ...versions, ...versionsOf(packages) };
}

/** The stores to run: a smoke run installs none. */
export function available(stores: readonly string[], { smoke }: { readonly smoke: boolean }): readonly string[] {
  return smoke ? stores.filter(isInstalled) : stores;
}

/** Whether a store for Node can run. */
function isInstalled(name: string): boolean {
  return existsSync(folderOf(name));
}

function versionsOf(packages: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(packages.map((name) => [name, versionIn(folderOf(name))]));
}

function folderOf(name: string): string {
  return join(HERE, 'node_modules', name);
}
