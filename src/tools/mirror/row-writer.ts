import { platform } from '../../core/facade.js';
import type { Session } from './databases/database.js';
import type { Target, Values } from './layout/layout.js';
import { quote } from './layout/names.js';

/** A statement is sent when it has this many values or bytes. SQLite takes 32,766 values, and PostgreSQL 65,535. */
const STATEMENT_VALUES = 2000;
const STATEMENT_BYTES = 2 ** 20;

export function columnList({ columns }: Target): string {
  return columns.map(({ name }) => quote(name)).join();
}

/** Inserts rows into a table that has the columns of a target, many in each statement. */
export class RowWriter {
  readonly #session: Session;
  readonly #target: Target;
  readonly #table: string;
  readonly #tuples: string[] = [];
  readonly #values: unknown[] = [];
  #bytes = 0;

  constructor(session: Session, target: Target, table = session.database.table(target.name)) {
    this.#session = session;
    this.#target = target;
    this.#table = table;
  }

  async add(row: Values): Promise<void> {
    const { database, types } = this.#session;
    const parameters: string[] = [];
    for (const [i, { kind }] of this.#target.columns.entries()) {
      const value = row[i] === undefined || row[i] === null ? null : types[kind].encode(row[i] as never);
      if (typeof value === 'string' || value instanceof Uint8Array) this.#bytes += value.length;
      parameters.push(database.parameter(this.#values.length));
      this.#values.push(value);
    }
    this.#tuples.push(`(${parameters.join()})`);
    if (this.#values.length < STATEMENT_VALUES && this.#bytes < STATEMENT_BYTES) return;
    await this.flush();
    // Yield to the event loop, since SQLite's drivers are synchronous.
    await platform.pause();
  }

  async flush(): Promise<void> {
    if (this.#tuples.length === 0) return;
    this.#bytes = 0;
    const tuples = this.#tuples.splice(0).join();
    const statement = `insert into ${this.#table} (${columnList(this.#target)}) values ${tuples}`;
    await this.#session.query(statement, this.#values.splice(0));
  }
}

export async function deleteRows({ database, query }: Session, target: Target, keys: readonly string[]): Promise<void> {
  for (let start = 0; start < keys.length; start += STATEMENT_VALUES) {
    const some = keys.slice(start, start + STATEMENT_VALUES);
    const parameters = some.map((_, i) => database.parameter(i)).join();
    await query(`delete from ${database.table(target.name)} where _key in (${parameters})`, some);
  }
}
