import pg from 'pg';

import { Cancellation, onAbort } from '../../platform/async/abort.js';
import { MemoirError } from '../../platform/errors.js';
import { platform, TIMER_MS_MAX } from '../../platform/platform.js';
import { settlesWithin } from '../../platform/async/settles-within.js';
import { backoffMs, type Backoff } from '../../platform/scheduling/backoff.js';
import { addLogPool } from '../../log/stored/log-pools.js';
import { timeLimitFor } from '../../log/stored/time-limit.js';
import { isServerError, isStandby, isTransient, NoAnswer, postgresError } from './postgres-errors.js';
import { BYTES_MAX, type PostgresOptions } from './postgres-options.js';

/** Runs SQL, and returns the rows with all columns as text. Without `values`, `text` may hold several statements. */
export type Query = (text: string, values?: readonly unknown[]) => Promise<readonly Row[]>;

export type Row = readonly (string | null)[];

/** What is known about the attempts of a call. */
export interface PostgresCall {
  /** Set while a statement is under way that commits a write. */
  isCommitting?: boolean;
  /** Set once the answer to such a statement was lost. */
  isUncertain?: boolean;
  /** The size of the largest block or value that an attempt has sent. */
  sentBytes?: number;
}

const TIMEOUT_MS = 30_000;

/** The pool size: enough for an append, a follower, a heartbeat and a snapshot to run concurrently. */
const CONNECTIONS = 4;

const NO_TIME_LIMIT = '. Give the pool `connectionTimeoutMillis`, or attempts that hang can fill it for good';

/** The first attempt's timeout, as a share of the total. The timeout doubles after each attempt that times out. */
const FIRST_SHARE = 1 / 6;

const BACKOFF: Backoff = { firstMs: 10, maxMs: 500 };

/** How long closing waits for connections that are being made, in ms. */
const CLOSING_MS = 1000;

/** Returns all columns as text, overriding any global type parsers that the application has set. */
export const AS_TEXT = { getTypeParser: () => (text: string) => text } as pg.CustomTypesConfig;

/** Queries in text format. Unsets the client's `binary` flag during the call, as pg lets it override the format. */
function queryAsText(client: pg.PoolClient & { binary?: unknown }, text: string, values: readonly unknown[]) {
  const { binary } = client;
  client.binary = false;
  try {
    return client.query({ text, values: [...values], rowMode: 'array', types: AS_TEXT });
  } finally {
    client.binary = binary;
  }
}

/** A no-op `error` listener. A lost connection is reported by the running statement, or by the next one. */
function ignoreLostConnection(): void {}

const users = new WeakMap<pg.Pool, number>();

/** Keeps an `error` listener on a pool while any log uses it. Otherwise, a lost idle connection crashes the process. */
function countUser(pool: pg.Pool, change: 1 | -1): void {
  const count = (users.get(pool) ?? 0) + change;
  users.set(pool, count);
  pool.off('error', ignoreLostConnection);
  if (count > 0) pool.on('error', ignoreLostConnection);
}

/**
 * Takes a connection from the pool, and attaches an `error` listener synchronously. The server can end the session in
 * the same packet that starts it, before a promise from `connect` would resolve.
 */
function borrow(pool: pg.Pool): Promise<pg.PoolClient> {
  return new Promise((resolve, reject) => {
    pool.connect((error, client) => {
      if (client === undefined) reject(error!);
      else resolve(client.on('error', ignoreLostConnection));
    });
  });
}

function giveBack(client: pg.PoolClient, isUsable: boolean): void {
  client.off('error', ignoreLostConnection);
  client.release(!isUsable);
}

/**
 * Runs statements on a pool, and retries them after transient failures. It keeps no state in a session, so a pooler may
 * give each transaction another one.
 */
export class PostgresClient {
  readonly pool: pg.Pool;
  readonly timeoutMs: number;
  readonly closing = new Cancellation();
  /** Whether to retry on a standby. False while the log opens: a standby then means a wrong address, not a failover. */
  waitsForPrimary = false;
  readonly #isOwnPool: boolean;

  constructor({ connectionString, pool, timeoutMs = TIMEOUT_MS }: Omit<PostgresOptions, 'name'>) {
    this.timeoutMs = timeoutMs;
    this.#isOwnPool = pool === undefined;
    this.pool =
      (pool as pg.Pool | undefined) ??
      new pg.Pool({
        connectionString,
        max: CONNECTIONS,
        connectionTimeoutMillis: timeoutMs * FIRST_SHARE,
        fallback_application_name: 'memoir',
      });
    countUser(this.pool, 1);
    addLogPool(this.pool);
  }

  /** The time limit of a first attempt. */
  get firstLimitMs(): number {
    return this.timeoutMs * FIRST_SHARE;
  }

  /**
   * Runs work on one connection. The work must not wait for another one, which a full pool would never give.
   *
   * @throws (rejects) a `MemoirError` of the work; `OutcomeUnknown` if a commit may have happened; `LogRefused`,
   *   `StoreClosed`
   */
  run<A>(work: (query: Query) => Promise<A>, call: PostgresCall = {}): Promise<A> {
    return this.repeat((limitMs) => this.attempt(work, limitMs, call), call);
  }

  /** Makes attempts, each with a time limit, until one succeeds or the failure is final. Fails as `run` does. */
  async repeat<A>(attempt: (limitMs: number) => Promise<A>, call?: PostgresCall): Promise<A> {
    const startedAt = platform.elapsed();
    let limitMs = this.firstLimitMs;
    for (let failures = 0; ; failures++) {
      const waitMs = backoffMs(BACKOFF, failures);
      try {
        return await attempt(limitMs);
      } catch (error) {
        const isUncertain = call?.isUncertain === true;
        if (this.closing.aborted && isUncertain) throw postgresError(error, true);
        if (!isDatabaseFailure(error)) throw error;
        const mayPass = isTransient(error) || (this.waitsForPrimary && isStandby(error));
        const deadline = startedAt + this.#totalMsFor(call?.sentBytes ?? 0);
        // Give up shortly before the caller's own timeout, so that the caller sees the real cause.
        if (!mayPass || platform.elapsed() + 2 * waitMs > deadline) throw postgresError(error, isUncertain);
        if (error instanceof NoAnswer) limitMs = Math.min(TIMER_MS_MAX, 2 * limitMs);
      }
      await platform.wait(waitMs, this.closing);
    }
  }

  /** Runs a statement that changes nothing, or that can be repeated. */
  query(text: string, values?: readonly unknown[]): Promise<readonly Row[]> {
    return this.run((query) => query(text, values));
  }

  async close(): Promise<void> {
    if (this.closing.aborted) return;
    this.closing.abort();
    if (this.#isOwnPool) await settlesWithin(CLOSING_MS, this.pool.end());
    else countUser(this.pool, -1);
  }

  /** Runs work once. Rejects with the errors of `pg` as they are. */
  async attempt<A>(work: (query: Query) => Promise<A>, limitMs: number, call: PostgresCall = {}): Promise<A> {
    const client = await this.#connect(limitMs);
    const query: Query = async (text, values = []) => {
      const answer = queryAsText(client, text, values);
      const sizes = values.map((value) => (value instanceof Uint8Array ? value.length : 0));
      call.sentBytes = Math.max(call.sentBytes ?? 0, ...sizes);
      // An attempt of a large write gets the call's whole time, since a retry would send all bytes again.
      const ms = call.sentBytes > BYTES_MAX ? Math.max(limitMs, this.#totalMsFor(call.sentBytes)) : limitMs;
      // Several statements have a result each.
      return [await this.#within(ms, 'answer', answer)].flat().at(-1)!.rows;
    };
    let isUsable = true;
    try {
      return await work(query);
    } catch (error) {
      // If the session goes on, the server has aborted the transaction. A server that ends the session may have
      // committed it, for example while it was waiting for a standby.
      const mayGoOn = isServerError(error) || !isDatabaseFailure(error);
      isUsable = mayGoOn && (await query('rollback').then(Boolean, () => false));
      if (!isUsable && call.isCommitting === true) call.isUncertain = true;
      // After a failover, a new connection may reach the primary.
      if (isStandby(error)) isUsable = false;
      throw error;
    } finally {
      call.isCommitting = false;
      giveBack(client, isUsable);
    }
  }

  /** The time for all attempts of a call that writes this many bytes. */
  #totalMsFor(bytes: number): number {
    return timeLimitFor(bytes, BYTES_MAX, this.timeoutMs);
  }

  async #connect(limitMs: number): Promise<pg.PoolClient> {
    if (this.closing.aborted) throw closedError();
    const connecting = borrow(this.pool);
    try {
      return await this.#within(limitMs, 'connection', connecting);
    } catch (error) {
      connecting.then((late) => giveBack(late, true), ignoreLostConnection);
      // Without this option, pg-pool never abandons a hanging connection attempt, which occupies a slot in the pool.
      if (error instanceof NoAnswer && !this.pool.options.connectionTimeoutMillis) error.message += NO_TIME_LIMIT;
      throw error;
    }
  }

  /** Adds a timeout to a promise, since a paused or unreachable server sends no error. */
  async #within<A>(ms: number, what: string, promise: Promise<A>): Promise<A> {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let stopListening: (() => void) | undefined;
    try {
      return await new Promise<A>((resolve, reject) => {
        timer = setTimeout(() => reject(new NoAnswer(what, ms)), ms);
        stopListening = onAbort(this.closing, () => reject(closedError()));
        promise.then(resolve, reject);
        if (this.closing.aborted) reject(closedError());
      });
    } finally {
      clearTimeout(timer);
      stopListening?.();
    }
  }
}

/** True for errors from `pg` or the network; false for a `MemoirError`, such as one from the caller's `work`. */
function isDatabaseFailure(error: unknown): boolean {
  return !(error instanceof MemoirError);
}

export function closedError(): MemoirError {
  return new MemoirError('StoreClosed', 'the connection to PostgreSQL is closed');
}
