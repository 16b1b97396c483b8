import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { buildGo, goVersions, hasGo, NEEDS_GO } from '../harness/go.js';
import { build, RESULTS, ROOT } from '../harness/launch.js';
import { kindOf } from './kinds.js';
import type { Options } from './options.js';
import { GO_HARNESS, HERE } from './places.js';
import { writeRows } from './rows.js';

/** The measured Go modules, by their names in reports. */
export const MEMDB_MODULES = {
  'go-memdb': 'github.com/hashicorp/go-memdb',
  'go-msgpack': 'github.com/hashicorp/go-msgpack/v2',
};

type Needs = Pick<Options, 'peers' | 'rows' | 'smoke'>;

/** Builds the peers and generates the rows. If something is missing, throws an error that says how to install it. */
export function prepare(options: Needs): { readonly peers: readonly string[]; readonly data: string } {
  const peers = withGo(options);
  if (!peers.every(isInstalled)) installPeers(HERE);
  build();
  if (peers.some(isGo)) buildGo(join(HERE, 'go'), GO_HARNESS);
  return { peers, data: rowsFile(options.rows) };
}

/** Installs the packages of a benchmark. Their native code is prebuilt, so they need no install scripts. */
export function installPeers(folder: string): void {
  run('npm', ['ci', '--no-audit', '--no-fund', '--ignore-scripts'], folder);
}

/** Whether the package of a peer, if it has one, is installed. */
export function isInstalled(peer: string): boolean {
  const name = isGo(peer) ? undefined : kindOf(peer).package;
  return name === undefined || existsSync(join(HERE, 'node_modules', name));
}

/** The file with the rows to load and to insert. It is generated if it does not exist. */
export function rowsFile(rows: number): string {
  const count = rows + Math.floor(rows / 5);
  mkdirSync(RESULTS, { recursive: true });
  const path = join(RESULTS, `rows-${count}.jsonl`);
  writeRows(path, count);
  return path;
}

/** True for the peers that run in the Go program. */
export function isGo(name: string): boolean {
  return name.startsWith('go-memdb');
}

/** The peers that can run. Those in Go are optional in a smoke run. */
function withGo({ peers, smoke }: Needs): readonly string[] {
  if (!peers.some(isGo) || hasGo()) return peers;
  if (!smoke) throw new Error(`cannot build go-memdb: ${NEEDS_GO}`);
  console.error(`skipping go-memdb. To include it, ${NEEDS_GO}`);
  return peers.filter((name) => !isGo(name));
}

/** Runs a command with its output on stderr. */
export function run(command: string, args: readonly string[], cwd: string): void {
  execFileSync(command, args, { cwd, stdio: ['ignore', 2, 2] });
}

/** The versions of the measured packages, by name. */
export function versionsOf(peers: readonly string[]): Record<string, string> {
  const versions: Record<string, string> = { node: process.versions.node };
  for (const name of peers) {
    if (isGo(name)) {
      Object.assign(versions, goVersions(GO_HARNESS, MEMDB_MODULES));
    } else {
      const { package: installed } = kindOf(name);
      if (installed !== undefined) versions[name] = versionIn(join(HERE, 'node_modules', installed));
    }
  }
  return { ...versions, memoir: versionIn(ROOT) };
}

export function versionIn(folder: string): string {
  return (JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as { version: string }).version;
}
