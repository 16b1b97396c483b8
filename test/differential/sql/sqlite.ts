import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';

/** What the tests use of better-sqlite3. */
export interface Sqlite {
  exec(sql: string): void;
  prepare(sql: string): {
    run(...values: readonly unknown[]): void;
    raw(): { all(): unknown[][] };
  };
  defaultSafeIntegers(): Sqlite;
  close(): void;
}

const PACKAGE = 'better-sqlite3';

/** Opens a database in memory. The first call in a checkout installs better-sqlite3 in this folder. */
export function openSqlite(): Sqlite {
  if (!existsSync(join(import.meta.dirname, 'node_modules', PACKAGE, 'build/Release/better_sqlite3.node'))) install();
  const Database = createRequire(import.meta.url)(PACKAGE) as new (path: string) => Sqlite;
  return new Database(':memory:').defaultSafeIntegers();
}

/** Without optimization, SQLite compiles in seconds instead of minutes. */
function install(): void {
  // node-gyp downloads the headers of Node unless it is told where they are.
  const prefix = join(process.execPath, '../..');
  const headers = existsSync(join(prefix, 'include/node/node.h')) && { npm_config_nodedir: prefix };
  const env = { ...process.env, ...headers, CFLAGS: '-O0', CXXFLAGS: '-O0', npm_config_build_from_source: 'true' };
  execFileSync('npm', ['ci', '--prefix', import.meta.dirname, '--no-audit', '--no-fund'], { env, stdio: 'pipe' });
}
