import { createRequire } from 'node:module';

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

/** Opens a database in memory. */
export function openSqlite(): Sqlite {
  const Database = createRequire(import.meta.url)('better-sqlite3') as new (path: string) => Sqlite;
  return new Database(':memory:').defaultSafeIntegers();
}
