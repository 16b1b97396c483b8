import pg from 'pg';

import { Cancellation, onAbort } from '../../platform/async/abort.js';
import { detached } from '../../platform/async/async-context.js';
import { platform } from '../../platform/platform.js';
import { isStandby, isTransient } from './postgres-errors.js';

/** The wait before a lost connection is made again, in ms. */
const RECONNECT_MS = 1000;

/** A connection that takes longer to answer is replaced, in ms. */
const ANSWER_MS = 5000;

/** The pause between two statements, in ms. Logs that open or close meanwhile share the next one. */
const PAUSE_MS = 20;

export interface AppendSubscriber {
  readonly channel: string;
  onNotification(sender: string | undefined): void;
  /** Called when listening has begun or ended, so that a notification may have been missed. */
  onGap(): void;
  /** Called if listening fails for good. */
  onError(error: unknown): void;
}

/**
 * Learns of appends to the logs of a pool by `LISTEN`, on one connection outside the pool. That is only a hint:
 * followers poll without it.
 *
 * Each log has a channel of its own, on which every release announces its appends. PostgreSQL 15 compares each
 * notification with all channels of a session (`IsListeningOn` in src/backend/commands/async.c), so the
 * session stops listening to a log that is closed.
 */
export class AppendListener {
  readonly #pool: pg.Pool;
  readonly #closing = new Cancellation();
  /** By channel. */
  readonly #subscribers = new Map<string, readonly AppendSubscriber[]>();
  /** The channels that need a `LISTEN` or an `UNLISTEN`. Undefined while there is no connection. */
  #changed: Set<string> | undefined;
  #onChange: (() => void) | undefined;
  #isStarted = false;

  constructor(pool: pg.Pool) {
    this.#pool = pool;
  }

  get isListening(): boolean {
    return this.#changed !== undefined;
  }

  add(subscriber: AppendSubscriber): void {
    const { channel } = subscriber;
    this.#subscribers.set(channel, [...this.#subscribersOf(channel), subscriber]);
    this.renew(channel);
    // A pool of one connection means that there is no room for another.
    if (this.#isStarted || this.#pool.options.max === 1) return;
    this.#isStarted = true;
    void detached(() => this.#run());
  }

  remove(subscriber: AppendSubscriber): void {
    const { channel } = subscriber;
    const others = this.#subscribersOf(channel).filter((one) => one !== subscriber);
    if (others.length > 0) this.#subscribers.set(channel, others);
    else if (this.#subscribers.delete(channel)) this.renew(channel);
  }

  /** Schedules a `LISTEN` or `UNLISTEN` for a channel. Repeating it is harmless, and detects a dead connection. */
  renew(channel: string): void {
    this.#changed?.add(channel);
    this.#onChange?.();
  }

  close(): void {
    this.#closing.abort();
  }

  #subscribersOf(channel: string): readonly AppendSubscriber[] {
    return this.#subscribers.get(channel) ?? [];
  }

  async #run(): Promise<void> {
    while (!this.#closing.aborted) {
      try {
        if (!(await this.#listen())) return;
      } catch (error) {
        if (!isTransient(error) && !isStandby(error)) return this.#fail(error);
      }
      await platform.wait(RECONNECT_MS, this.#closing);
    }
  }

  #fail(error: unknown): void {
    // The next log that is opened tries again.
    this.#isStarted = false;
    for (const subscriber of [...this.#subscribers.values()].flat()) subscriber.onError(error);
  }

  /** Listens until the connection ends. Returns false at once if it goes through a connection pooler. */
  async #listen(): Promise<boolean> {
    const connection = new Cancellation();
    const ended = new Promise<boolean>((resolve) => onAbort(connection, () => resolve(true)));
    const end = (): void => connection.abort();
    // Pass the password explicitly below: it is a non-enumerable property of the pool's options.
    const { options } = this.#pool;
    const limits = { connectionTimeoutMillis: ANSWER_MS, query_timeout: ANSWER_MS };
    const client = new pg.Client({ ...options, password: options.password, ...limits });
    const stopListening = onAbort(this.#closing, end);
    client.on('error', end).on('notification', ({ channel, payload }) => {
      for (const subscriber of this.#subscribersOf(channel)) subscriber.onNotification(payload);
    });
    try {
      if (!(await Promise.race([connectDirectly(client), ended]))) return false;
      await Promise.race([this.#sendChanges(client, connection), ended]);
      return true;
    } finally {
      stopListening();
      this.#changed = this.#onChange = undefined;
      this.#reportGap(this.#subscribers.keys());
      // Also destroy the socket: otherwise an unresponsive server would keep the process alive.
      void client.end();
      client.connection.stream.destroy();
    }
  }

  async #sendChanges(client: pg.Client, connection: Cancellation): Promise<void> {
    const changed = new Set(this.#subscribers.keys());
    this.#changed = changed;
    while (!connection.aborted) {
      while (changed.size === 0) await new Promise<void>((resolve) => (this.#onChange = resolve));
      const channels = [...changed];
      changed.clear();
      const commandOf = (channel: string): string => (this.#subscribers.has(channel) ? 'listen' : 'unlisten');
      await client.query(channels.map((channel) => `${commandOf(channel)} ${pg.escapeIdentifier(channel)}`).join(';'));
      this.#reportGap(channels);
      await platform.wait(PAUSE_MS, connection);
    }
  }

  #reportGap(channels: Iterable<string>): void {
    for (const channel of channels) for (const subscriber of this.#subscribersOf(channel)) subscriber.onGap();
  }
}

/**
 * Connects, and returns false behind a connection pooler, which reports a fake backend pid. With transaction pooling,
 * `LISTEN` would stay active on a session that other clients use.
 */
async function connectDirectly(client: pg.Client): Promise<boolean> {
  await client.connect();
  const { rows } = await client.query<{ readonly pid: string }>('select pg_backend_pid()::text as pid');
  return Number(rows[0]!.pid) === (client as pg.Client & { readonly processID: number }).processID;
}
