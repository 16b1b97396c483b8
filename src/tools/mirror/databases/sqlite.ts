import { quote } from '../layout/names.js';
import { SQLITE_TYPES, SQLITE_TYPES_UNSORTED } from './column-types.js';
import type { Database, Query, Relation, TypeChange } from './database.js';

/** What a mirror uses of a `Database` of better-sqlite3, or of a `DatabaseSync` of node:sqlite. */
export interface SqliteDatabase {
  prepare(sql: string): { run(...values: never[]): unknown; all(...values: never[]): unknown };
}

/** The newest transaction of each connection, which several mirrors may share. */
const lastTransactions = new WeakMap<SqliteDatabase, Promise<unknown>>();

const STATEMENTS_MAX = 64;

const TABLES_WITH_TEXT = "select name from main.sqlite_master where type = 'table' and instr(sql, ?) > 0";

const HAS_SAMPLES = "select name from main.sqlite_master where name = 'sqlite_stat4'";

export class Sqlite implements Database {
  readonly types = SQLITE_TYPES;
  readonly unsortedTypes = SQLITE_TYPES_UNSORTED;
  readonly same = 'is';
  readonly temporary = 'temp';
  readonly #connection: SqliteDatabase;
  /** Caches prepared statements. The drivers free them only on garbage collection, which ignores their native size. */
  readonly #statements = new Map<string, ReturnType<SqliteDatabase['prepare']>>();

  constructor(connection: SqliteDatabase) {
    this.#connection = connection;
  }

  parameter(): string {
    return '?';
  }

  table(name: string): string {
    return `main.${quote(name)}`;
  }

  fold(name: string): string {
    return name.replaceAll(/[A-Z]/g, (letter) => letter.toLowerCase());
  }

  transaction<A>(_lock: string, work: (query: Query) => Promise<A>): Promise<A> {
    return this.#inTurn(() => this.#transact(work));
  }

  /** Rewrites the file, since `secure_delete` misses the copies of rows that have moved between pages. */
  purge(): Promise<void> {
    return this.#inTurn(async () => {
      // Try this first: while a long read lasts, each `vacuum` would add a copy of the database to the WAL.
      this.#checkpoint('passive');
      // `analyze` keeps samples of the keys of indexes (https://sqlite.org/fileformat2.html#stat4tab).
      if ((await this.#query(HAS_SAMPLES)).length > 0) await this.#query('analyze main');
      // A rollback journal that persists is truncated to this limit (https://sqlite.org/pragma.html).
      const { journal_size_limit: limit } = this.#pragma('journal_size_limit');
      this.#pragma('journal_size_limit = 0');
      await this.#query('vacuum main').finally(() => this.#pragma(`journal_size_limit = ${limit}`));
      this.#checkpoint('truncate');
    });
  }

  /** Nothing to do: an SQLite file has one schema, and one writer at a time. */
  async prepareSchema(): Promise<void> {}

  async inspect(query: Query, name: string, mark: string): Promise<Relation | undefined> {
    const definition = "select sql from main.sqlite_master where name = ? collate nocase and type <> 'trigger'";
    const [found] = await query(definition, [name]);
    if (found === undefined) return undefined;
    const columns = await query("select name, lower(type) as type from pragma_table_info(?, 'main')", [name]);
    return {
      hasMark: found['sql']!.includes(`constraint ${quote(mark)} check`),
      columns: new Map(columns.map((column) => [this.fold(column['name']!), column['type']!])),
    };
  }

  async markedTables(query: Query, mark: string): Promise<string[]> {
    const rows = await query(TABLES_WITH_TEXT, [`constraint ${quote(mark)} check`]);
    return rows.map((row) => row['name']!);
  }

  async indexes(query: Query, table: string): Promise<string[]> {
    const rows = await query("select name from pragma_index_list(?, 'main')", [table]);
    return rows.map((row) => row['name']!);
  }

  /** SQLite cannot change a column's type, but `integer` and `real` columns both hold any number. */
  changeType(_query: Query, { from, to }: TypeChange): Promise<boolean> {
    return Promise.resolve([from, to].every((type) => type === 'integer' || type === 'real'));
  }

  close(): void {
    this.#statements.clear();
  }

  #inTurn<A>(run: () => Promise<A>): Promise<A> {
    const result = (lastTransactions.get(this.#connection) ?? Promise.resolve()).then(run, run);
    lastTransactions.set(this.#connection, result);
    return result;
  }

  #pragma(text: string): Readonly<Record<string, number | bigint>> {
    return (this.#connection.prepare(`pragma main.${text}`).all() as Record<string, number | bigint>[])[0]!;
  }

  /** Succeeds if the database has no WAL. */
  #checkpoint(mode: 'passive' | 'truncate'): void {
    const { busy, log, checkpointed } = this.#pragma(`wal_checkpoint(${mode})`);
    if (Number(busy) !== 0 || checkpointed !== log)
      throw new Error("erased values stay in SQLite's files until the transactions of other connections end");
  }

  async #transact<A>(work: (query: Query) => Promise<A>): Promise<A> {
    await this.#query('begin immediate');
    try {
      const result = await work(this.#query);
      await this.#query('commit');
      return result;
    } catch (error) {
      // After some errors, SQLite has rolled back by itself (https://sqlite.org/lang_transaction.html).
      await this.#query('rollback').catch(() => undefined);
      throw error;
    }
  }

  // oxlint-disable-next-line typescript/require-await -- a failure must be a rejection
  readonly #query: Query = async (text, values = []) => {
    if (this.#statements.size === STATEMENTS_MAX) this.#statements.clear();
    const statement = this.#statements.get(text) ?? this.#connection.prepare(text);
    // Cache only statements with parameters: the others are rarely repeated.
    if (values.length > 0) this.#statements.set(text, statement);
    // better-sqlite3 refuses `all` for a statement without results.
    if (text.startsWith('select')) return statement.all(...(values as never[])) as Awaited<ReturnType<Query>>;
    statement.run(...(values as never[]));
    return [];
  };
}
