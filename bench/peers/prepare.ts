import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

import { build, RESULTS, ROOT } from '../harness/launch.js';
import { kindOf } from './kinds.js';
import type { Options } from './options.js';
import { GO_HARNESS, HERE } from './places.js';
import { writeRows } from './rows.js';

const GOPATH = '/usr/share/gocode';
const GO_PACKAGES = ['golang-go', 'golang-github-hashicorp-go-memdb-dev'];
const MSGPACK_PACKAGE = 'golang-github-hashicorp-go-msgpack-dev';

/** The command that installs what the Go program needs, on Debian and as root. */
const INSTALL_GO = `apt-get install --no-install-recommends ${[...GO_PACKAGES, MSGPACK_PACKAGE].join(' ')}`;

type Needs = Pick<Options, 'peers' | 'rows' | 'smoke' | 'install'>;

/** Builds the peers and generates the rows. If something is missing, throws an error that says how to install it. */
export function prepare(options: Needs): { readonly peers: readonly string[]; readonly data: string } {
  const peers = withGo(options);
  if (!peers.every(isInstalled)) run('npm', ['ci', '--no-audit', '--no-fund'], HERE);
  build();
  if (peers.some(isGo)) buildMemdb();
  return { peers, data: rowsFile(options.rows) };
}

/** Whether the package of a peer, if it has one, is installed. */
export function isInstalled(peer: string): boolean {
  const name = isGo(peer) ? undefined : kindOf(peer).package;
  return name === undefined || existsSync(join(HERE, 'node_modules', name));
}

/** Builds the program with go-memdb, and with msgpack if it is installed. */
function buildMemdb(): void {
  buildGo(join(HERE, 'go'), GO_HARNESS, hasMsgpack() ? ['-tags', 'msgpack'] : []);
}

function hasMemdb(): boolean {
  return hasGo('github.com/hashicorp/go-memdb');
}

function hasMsgpack(): boolean {
  return existsSync(join(GOPATH, 'src/github.com/hashicorp/go-msgpack'));
}

/** The file with the rows to load and to insert. It is generated if it does not exist. */
export function rowsFile(rows: number): string {
  const count = rows + Math.floor(rows / 5);
  mkdirSync(RESULTS, { recursive: true });
  const path = join(RESULTS, `rows-${count}.jsonl`);
  writeRows(path, count);
  return path;
}

/** Builds a Go program with the packages from Debian. */
export function buildGo(folder: string, program: string, tags: readonly string[] = []): void {
  mkdirSync(dirname(program), { recursive: true });
  const env = { ...process.env, GO111MODULE: 'off', GOPATH, GOFLAGS: '' };
  execFileSync('go', ['build', ...tags, '-o', program, '.'], { cwd: folder, env, stdio: ['ignore', 2, 2] });
}

/** Whether Go and a Go package from Debian are installed. */
export function hasGo(name: string): boolean {
  return spawnSync('go', ['version']).status === 0 && existsSync(join(GOPATH, 'src', name));
}

/** True for the peers that run in the Go program. */
export function isGo(name: string): boolean {
  return name.startsWith('go-memdb');
}

/** The peers that can run. Those in Go are optional in a smoke run. */
function withGo({ peers, smoke, install }: Needs): readonly string[] {
  if (!peers.some(isGo)) return peers;
  if (install && !(hasMemdb() && hasMsgpack())) {
    run('apt-get', ['update', '-qq'], ROOT);
    run('apt-get', ['install', '-y', '-qq', '--no-install-recommends', ...GO_PACKAGES, MSGPACK_PACKAGE], ROOT);
  }
  if (hasMemdb() && hasMsgpack()) return peers;
  if (!smoke)
    throw new Error(`go-memdb needs Go and two Go packages. Install them, or pass --install as root:\n  ${INSTALL_GO}`);
  console.error(`skipping go-memdb. To include it, run:\n  ${INSTALL_GO}`);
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
      versions['go'] = output('go', ['version']);
      versions['go-memdb'] = output('dpkg-query', ['-W', '-f', '${Version}', GO_PACKAGES[1]!]);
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

/** The output of a command, or the reason why there is none. */
export function output(command: string, args: readonly string[]): string {
  const { status, stdout } = spawnSync(command, args, { cwd: ROOT, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : 'unknown';
}
