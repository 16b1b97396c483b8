import { openSqlite, type Sqlite } from '../../random/differential/sql/sqlite.js';

type Connection = Omit<Sqlite, 'prepare'> & {
  prepare(sql: string): ReturnType<Sqlite['prepare']> & { all(): unknown[] };
};

const Database = openSqlite().constructor as new (path: string) => Connection;

/** Opens a database with better-sqlite3. */
export function openSqliteFile(path = ':memory:'): Connection {
  const connection = new Database(path);
  connection.defaultSafeIntegers();
  return connection;
}
