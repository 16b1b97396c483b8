import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { buildGo, goVersions } from '../harness/go.js';
import { RESULTS, ROOT } from '../harness/launch.js';
import { SQLITE } from '../harness/peer-titles.js';
import { GO_HARNESS, HERE } from './places.js';
import { writeRows } from './rows.js';

/** The measured Go modules, by their names in reports. */
export const MEMDB_MODULES = {
  'go-memdb': 'github.com/hashicorp/go-memdb',
  'go-msgpack': 'github.com/hashicorp/go-msgpack/v2',
};

/** Builds the Go program, and returns its versions. */
export function prepareMemdb(): Readonly<Record<string, string>> {
  buildGo(join(HERE, 'go'), GO_HARNESS);
  return goVersions(GO_HARNESS, MEMDB_MODULES);
}

/** Returns the version of better-sqlite3, which is a development dependency of the repository. */
export function prepareSqlite(): Readonly<Record<string, string>> {
  return { [SQLITE]: versionIn(join(ROOT, 'node_modules', SQLITE, 'package.json')) };
}

/** Installs Emmett, and returns the versions of Emmett and SQLite. The first call compiles Emmett's driver. */
export function prepareReplayPeers(): Readonly<Record<string, string>> {
  const versions = {
    ...prepareSqlite(),
    'emmett-sqlite': installedVersion('@event-driven-io/emmett-sqlite'),
    sqlite3: installedVersion('sqlite3'),
  };
  const driver = join(HERE, 'node_modules/sqlite3');
  if (!existsSync(join(driver, 'build/Release/node_sqlite3.node'))) run('npm', ['run', 'rebuild'], driver);
  return versions;
}

/** Like `prepareReplayPeers`, with the core of Emmett, which has its command handler and its store in memory. */
export function prepareEmmett(): Readonly<Record<string, string>> {
  return { emmett: installedVersion('@event-driven-io/emmett'), ...prepareReplayPeers() };
}

/** Installs Emmett if this package is missing. */
function installedVersion(name: string): string {
  const manifest = join(HERE, 'node_modules', name, 'package.json');
  if (!existsSync(manifest)) run('npm', ['ci', '--no-audit', '--no-fund', '--ignore-scripts'], HERE);
  return versionIn(manifest);
}

function versionIn(manifest: string): string {
  return (JSON.parse(readFileSync(manifest, 'utf8')) as { version: string }).version;
}

/** The file with the rows to load and to insert. It is generated if it does not exist. */
export function rowsFile(rows: number): string {
  const count = rows + Math.floor(rows / 5);
  mkdirSync(RESULTS, { recursive: true });
  const path = join(RESULTS, `rows-${count}.jsonl`);
  writeRows(path, count);
  return path;
}

/** Runs a command with its output on stderr. */
export function run(command: string, args: readonly string[], cwd: string): void {
  execFileSync(command, args, { cwd, stdio: ['ignore', 2, 2] });
}
