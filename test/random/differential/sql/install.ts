import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';

const ADDON = join(import.meta.dirname, 'node_modules/better-sqlite3/build/Release/better_sqlite3.node');

/** Installs better-sqlite3 in this folder, once before all tests. Without optimization, it compiles in seconds. */
export function setup(): void {
  // An addon loads only in the major version of Node that it was compiled for.
  if (spawnSync(process.execPath, ['--require', ADDON, '--eval', '0']).status === 0) return;
  // node-gyp downloads the headers of Node unless it is told where they are.
  const prefix = join(process.execPath, '../..');
  const headers = existsSync(join(prefix, 'include/node/node.h')) && { npm_config_nodedir: prefix };
  const env = { ...process.env, ...headers, CFLAGS: '-O0', CXXFLAGS: '-O0', npm_config_build_from_source: 'true' };
  execFileSync('npm', ['ci', '--prefix', import.meta.dirname, '--no-audit', '--no-fund'], { env, stdio: 'pipe' });
}
