import type { EventSchemas, MemoirError, NoEvents, Position, Tables } from '../../core/facade.js';
import type { SqliteDatabase } from './databases/sqlite.js';

/** Options of `mirror`. Give either `postgres` or `sqlite`. */
export interface MirrorOptions<S extends Tables, E extends EventSchemas = NoEvents> {
  /**
   * A `Pool` of the package `pg`. The mirror borrows one connection at a time, and does not end the pool.
   * Default: none.
   *
   * The database must use UTF-8. The role needs `USAGE` and `CREATE` on the schema, and `TEMPORARY` on the database.
   *
   * If a log uses the pool, all its mirrors share up to four more connections instead, and no more than its `max`.
   * These have the pool's options and listeners, but not a `connect` method that you override. Behind PgBouncer, keep
   * the connections of all mirrors fewer than `default_pool_size`, so that a session remains for the logs.
   */
  readonly postgres?: { readonly totalCount: number; connect(): Promise<unknown> };
  /**
   * An open database of better-sqlite3 or node:sqlite, through which nothing else writes. The mirrors of one process
   * that write to one file must share it. Default: none.
   *
   * Both drivers block the event loop while a statement runs. For large tables, run the mirror in another process, on a
   * read-only store.
   */
  readonly sqlite?: SqliteDatabase;
  /** The tables to mirror. Default: none. */
  readonly tables?: readonly (keyof S & string)[];
  /** The event types to mirror, each into a table of its own. Default: none. */
  readonly events?: readonly (keyof E & string)[];
  /**
   * Deletes events from the mirror when they leave the log. Needed if the store limits its history. A read-only store
   * does not know the limits of its writer, so only its own options are checked. Default: false.
   *
   * Without it, the mirror keeps such events, and no migration reaches them any more. An erasure reaches them if the
   * mirror runs in the erasing process, and is refused otherwise. A mirror whose store runs no transactions, such as a
   * replica, is unknown to the erasure, and tells `onError` that it has missed one.
   *
   * An erasure also does not know about a mirror on a node that has never led, or a mirror whose store has had no
   * transaction since the mirror first ran.
   *
   * An erasure changes the kept events just before it commits, so they lose their values even if the commit then fails.
   * If you have removed a mirror permanently, pass `keep: ['mirror:<name>']` to `erase`.
   *
   * After a restore, the log's events replace the mirror's events with the same or later offsets.
   */
  readonly expireEvents?: boolean;
  /** Tells apart several mirrors in one schema or SQLite file. Default: `default`. */
  readonly name?: string;
  /** A prefix for the name of each table. Default: none. */
  readonly prefix?: string;
  /** The PostgreSQL schema of the tables, which is created if it is missing. Default: `public`. */
  readonly schema?: string;
  /**
   * How long to wait for PostgreSQL, and for another process that has the mirror. A statement that exceeds it gets
   * twice the time at the next attempt, up to 64 times as much. PostgreSQL frees the lock of a process that hangs after
   * twice this time. Default: 30,000.
   */
  readonly timeoutMs?: number;
  /** Gets failures and warnings. The mirror goes on trying. Default: the store's `onError`. */
  readonly onError?: (error: MemoirError) => void;
}

/** A running mirror. */
export interface Mirror extends AsyncDisposable {
  /**
   * The newest batch that the database is known to have; undefined at first.
   *
   * The mirror's lag is `store.head` minus its `offset`. While the database is down, `failure` and `onError` have the
   * error. The mirror keeps trying, and then catches up.
   */
  readonly position: Position | undefined;
  /** Why the last attempt to update the database has failed; undefined if it has succeeded. */
  readonly failure: MemoirError | undefined;
  /**
   * Resolves when the database has all batches and erasures that the store had at the call, and with
   * `expireEvents`, no event that the log had dropped.
   *
   * @throws (rejects) the error of an attempt that fails, after which the mirror goes on trying; `StoreClosed`
   */
  sync(): Promise<void>;
  /** Stops the mirror without catching up. Resolves when it no longer uses the database. */
  close(): Promise<void>;
}
