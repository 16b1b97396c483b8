import { settlesWithin, SYNC_COMMIT } from '../../../core/facade.js';
import { digestOfText } from '../../../web/protocol/definitions.js';
import { quote } from '../layout/names.js';
import { POSTGRES_TYPES } from './column-types.js';
import { attempt, type Database, type Query, type Relation, type TypeChange } from './database.js';
import { ignore, MirrorPool, type Client, type Pool } from './mirror-pool.js';

/** Reads all results as text, overriding any type parsers or binary mode that the program has configured. */
const AS_TEXT = { getTypeParser: () => String };

/** The time limit of statements doubles when one exceeds it, up to this factor: a large table takes long. */
const TIMEOUT_FACTOR_MAX = 64;

/**
 * Sets transaction-local timeouts, so that PostgreSQL frees the lock of a process that hangs or is cut off. Also raises
 * `synchronous_commit` from `off`, so that a crash does not bring back what an erasure has removed.
 */
const SET_LIMITS = `
  select set_config('statement_timeout', $1, true), set_config('idle_in_transaction_session_timeout', $1, true),
    ${SYNC_COMMIT}`;

const INSPECT = `
  select a.attname::text as name, format_type(a.atttypid, a.atttypmod) as type,
    exists (select from pg_catalog.pg_constraint where conrelid = c.oid and conname = $2)::text as marked
  from pg_catalog.pg_class c
  left join pg_catalog.pg_attribute a on a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped
  where c.oid = to_regclass($1)`;

/** Finds a mirror's tables. Also checks the primary key's name, since `like … including all` copies the mark. */
const MARKED_TABLES = `
  select c.relname::text as name from pg_catalog.pg_class c
  join pg_catalog.pg_namespace n on n.oid = c.relnamespace and n.nspname = $1
  join pg_catalog.pg_constraint m on m.conrelid = c.oid and m.conname = $2
  join pg_catalog.pg_constraint k on k.conrelid = c.oid and starts_with(k.conname, 'memoir_key_')`;

const INDEXES = 'select indexname::text as name from pg_catalog.pg_indexes where schemaname = $1 and tablename = $2';

/** The PostgreSQL adapter. It keeps no session state, so it works behind a pooler in transaction mode. */
export class Postgres implements Database {
  readonly types = POSTGRES_TYPES;
  readonly same = 'is not distinct from';
  readonly temporary = 'pg_temp';
  readonly #pool: MirrorPool;
  readonly #schema: string;
  readonly #timeoutMs: number;
  #timeoutFactor = 1;

  constructor(pool: Pool, schema: string, timeoutMs: number) {
    this.#pool = MirrorPool.join(pool);
    this.#schema = schema;
    this.#timeoutMs = timeoutMs;
  }

  parameter(index: number): string {
    return `$${index + 1}`;
  }

  table(name: string): string {
    return `${quote(this.#schema)}.${quote(name)}`;
  }

  fold(name: string): string {
    return name;
  }

  async transaction<A>(lock: string, work: (query: Query) => Promise<A>): Promise<A> {
    const client = await this.#connect();
    const limitMs = this.#timeoutMs * this.#timeoutFactor;
    const query = this.#queryOn(client, limitMs);
    let isCommitted = false;
    try {
      // At a stricter level, the transaction would not see what the previous holder of the lock has written.
      await query('begin isolation level read committed');
      await query(SET_LIMITS, [String(2 * limitMs)]);
      await this.#lock(query, lock);
      const result = await work(query);
      await query('commit');
      isCommitted = true;
      this.#timeoutFactor = 1;
      return result;
    } finally {
      // After a failure, close the connection: that rolls back, and the next connection may reach a new primary.
      client.release(!isCommitted);
      client.off('error', ignore);
    }
  }

  async prepareSchema(query: Query): Promise<void> {
    await this.#lock(query, '');
    // `if not exists` needs the right to create schemas, even if this one exists.
    const found = await query('select nspname::text from pg_catalog.pg_namespace where nspname = $1', [this.#schema]);
    if (found.length === 0) await query(`create schema ${quote(this.#schema)}`);
  }

  async inspect(query: Query, name: string, mark: string): Promise<Relation | undefined> {
    const rows = await query(INSPECT, [this.table(name), mark]);
    if (rows.length === 0) return undefined;
    return {
      hasMark: rows[0]!['marked'] === 'true',
      columns: new Map(rows.map((row) => [row['name']!, row['type']!])),
    };
  }

  async markedTables(query: Query, mark: string): Promise<string[]> {
    const rows = await query(MARKED_TABLES, [this.#schema, mark]);
    return rows.map((row) => row['name']!);
  }

  async indexes(query: Query, table: string): Promise<string[]> {
    const rows = await query(INDEXES, [this.#schema, table]);
    return rows.map((row) => row['name']!);
  }

  changeType(query: Query, { table, column, to }: TypeChange): Promise<boolean> {
    return attempt(query, `alter table ${table} alter column ${column} type ${to} using null`);
  }

  close(): Promise<void> {
    return this.#pool.leave();
  }

  async #lock(query: Query, name: string): Promise<void> {
    const key = BigInt.asIntN(64, BigInt(`0x${digestOfText(`memoir/mirror ${this.table(name)}`)}`));
    await query('select pg_advisory_xact_lock($1)::text', [String(key)]);
  }

  #queryOn(client: Client, limitMs: number): Query {
    let isLate = false;
    return async (text, values = []) => {
      if (!isLate) {
        const answer = client.query({ text, values, types: AS_TEXT });
        if (await settlesWithin(limitMs, answer)) return (await answer).rows;
        isLate = true;
        this.#timeoutFactor = Math.min(TIMEOUT_FACTOR_MAX, 2 * this.#timeoutFactor);
      }
      throw new Error(`PostgreSQL has not answered within ${limitMs} ms`);
    };
  }

  async #connect(): Promise<Client> {
    const connecting = this.#pool.connect(this.#timeoutMs);
    if (await settlesWithin(this.#timeoutMs, connecting)) return connecting;
    connecting.then((late) => late.release(true), ignore);
    throw new Error(`the pool has given no connection to PostgreSQL within ${this.#timeoutMs} ms`);
  }
}
