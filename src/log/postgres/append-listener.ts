import pg from 'pg';

import { Cancellation, onAbort } from '../../platform/abort.js';
import { platform } from '../../platform/platform.js';
import type { LogPlace } from './log-statements.js';
import type { PostgresClient } from './postgres-client.js';
import { isStandby, isTransient } from './postgres-errors.js';

/** The wait before a lost connection is made again, in ms. */
const RECONNECT_MS = 1000;

export interface AppendListenerParts {
  readonly client: PostgresClient;
  readonly place: LogPlace;
  /** Called when another process may have appended. */
  readonly wake: () => void;
  /** Called if listening fails for good. */
  readonly onError: (error: unknown) => void;
}

/** Learns of appends by `LISTEN`, on a connection outside the pool. That is only a hint: followers poll without it. */
export class AppendListener {
  readonly #parts: AppendListenerParts;
  #connection = new Cancellation();
  #isStarted = false;
  isListening = false;

  constructor(parts: AppendListenerParts) {
    this.#parts = parts;
  }

  start(): void {
    // A pool of one connection means that there is no room for another.
    if (this.#isStarted || this.#parts.client.pool.options.max === 1) return;
    this.#isStarted = true;
    void this.#run();
  }

  /** Replaces a connection that has missed a notification. */
  reconnect(): void {
    this.#connection.abort();
  }

  async #run(): Promise<void> {
    const { client, onError } = this.#parts;
    while (!client.closing.aborted) {
      try {
        if (!(await this.#listen())) return;
      } catch (error) {
        if (!isTransient(error) && !isStandby(error)) return onError(error);
      }
      await platform.wait(RECONNECT_MS, client.closing);
    }
  }

  /** Resolves when the connection has ended; with false if it leads to a pooler. */
  async #listen(): Promise<boolean> {
    const { client, place, wake } = this.#parts;
    const connection = new Cancellation();
    this.#connection = connection;
    const ended = new Promise<boolean>((resolve) => onAbort(connection, () => resolve(true)));
    const end = (): void => connection.abort();
    // The options of a pool do not enumerate the password.
    const { options } = client.pool;
    const { timeoutMs } = client;
    const limits = { connectionTimeoutMillis: timeoutMs, query_timeout: timeoutMs };
    const listener = new pg.Client({ ...options, password: options.password, ...limits });
    const stopListening = onAbort(client.closing, end);
    listener.on('error', end).on('notification', ({ payload }) => void (payload === place.sender || wake()));
    try {
      if (!(await Promise.race([subscribe(listener, place.channel), ended]))) return false;
      this.isListening = !connection.aborted;
      wake();
      return await ended;
    } finally {
      stopListening();
      this.isListening = false;
      wake();
      // A server that does not answer would keep the process alive.
      void listener.end();
      listener.connection.stream.destroy();
    }
  }
}

/**
 * Returns false behind a pooler, which invents the process id that it tells its clients. In transaction mode, `LISTEN`
 * would stay on a session that other clients get.
 */
async function subscribe(listener: pg.Client, channel: string): Promise<boolean> {
  await listener.connect();
  const { rows } = await listener.query<{ readonly pid: string }>('select pg_backend_pid()::text as pid');
  if (Number(rows[0]!.pid) !== (listener as pg.Client & { readonly processID: number }).processID) return false;
  await listener.query(`listen ${pg.escapeIdentifier(channel)}`);
  return true;
}
