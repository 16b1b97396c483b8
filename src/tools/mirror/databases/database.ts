import type { ColumnKind } from '../layout/columns.js';

/** Runs one statement. Values go into `values`, never into the text. Select only columns of text. */
export type Query = (text: string, values?: readonly unknown[]) => Promise<readonly Readonly<Record<string, string>>[]>;

export interface ColumnType {
  /** The type's name as the database's catalog spells it, in lower case. */
  readonly sql: string;
  /** Converts a value other than null to a parameter that the database accepts. It never throws. */
  encode(value: never): unknown;
}

/** A named object in the database: a table, a view or an index. */
export interface Relation {
  /** True for a table with a constraint of the given name. */
  readonly hasMark: boolean;
  /** The types of its columns, by folded name. */
  readonly columns: ReadonlyMap<string, string>;
}

export interface TypeChange {
  /** `table` and `column` are quoted identifiers. */
  readonly table: string;
  readonly column: string;
  readonly from: string;
  readonly to: string;
}

/** All that differs between PostgreSQL and SQLite. */
export interface Database {
  readonly types: Readonly<Record<ColumnKind, ColumnType>>;
  /** The types for a mirror whose state lacks `sortsDates`, if they differ. */
  readonly unsortedTypes?: Database['types'];
  /** The operator for equality under which null equals null. */
  readonly same: string;
  /** The schema of temporary tables. */
  readonly temporary: string;
  /** The placeholder of a value; the first has the index 0. Use them in order, each once. */
  parameter(index: number): string;
  /** The quoted name of a table, with its schema. */
  table(name: string): string;
  /** Normalizes a name, so that names which the database treats as the same are equal. */
  fold(name: string): string;
  /** Commits if the work resolves. Transactions with the same lock run one at a time, across all processes. */
  transaction<A>(lock: string, work: (query: Query) => Promise<A>): Promise<A>;
  /** Makes the schema ready for tables. Other callers wait until the transaction has ended. */
  prepareSchema(query: Query): Promise<void>;
  inspect(query: Query, name: string, mark: string): Promise<Relation | undefined>;
  /** The names of the tables that were created with a mark. */
  markedTables(query: Query, mark: string): Promise<string[]>;
  /** The names of the indexes of a table. */
  indexes(query: Query, table: string): Promise<string[]>;
  /** Lets a column hold another type, and keeps its indexes, but not its values. False if it cannot. */
  changeType(query: Query, change: TypeChange): Promise<boolean>;
  /** Removes deleted values from the database's files, if the mirror can do that. */
  purge?(): Promise<void>;
  /** Call when no transaction is open. The user's pool or connection stays open. */
  close(): Promise<void> | void;
}

/** An open transaction. */
export interface Session {
  readonly database: Database;
  readonly query: Query;
  /** How this mirror writes values. */
  readonly types: Database['types'];
}

/** Runs a statement that the database may refuse, without ending the transaction. Returns whether it has run. */
export async function attempt(query: Query, statement: string): Promise<boolean> {
  await query('savepoint attempt');
  const hasRun = await query(statement).then(Boolean, () => false);
  if (!hasRun) await query('rollback to savepoint attempt');
  await query('release savepoint attempt');
  return hasRun;
}
