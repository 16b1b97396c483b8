// The connections of all mirrors that were given one pool.
//
// Invariant: a mirror takes no connection from a pool that a log uses. Its transaction waits for the store, which needs
// a connection to read old batches, to sync or to finish an erasure. It also waits for the locks of other mirrors that
// do so. Those mirrors get their connections from a second pool with the same options.

import { isLogPool, settlesWithin } from '../../../core/facade.js';
import type { Query } from './database.js';

interface Emitter {
  on(event: 'error', listener: () => void): unknown;
  off(event: 'error', listener: () => void): unknown;
}

export interface Client extends Emitter {
  query(config: object): Promise<{ readonly rows: Awaited<ReturnType<Query>> }>;
  release(destroy: boolean): void;
}

/** What is used of pg, which this entry does not import. */
export interface Pool {
  readonly totalCount: number;
  readonly options: { readonly max: number; readonly connectionTimeoutMillis?: number; readonly password?: unknown };
  readonly Client: unknown;
  connect(callback: (error: Error | undefined, client: Client | undefined) => void): void;
  end(): Promise<void>;
  on(event: 'error' | 'connect', listener: (client: unknown) => void): unknown;
  off(event: 'error', listener: () => void): unknown;
  emit(event: 'connect', client: unknown): unknown;
}

type PoolClass = new (options: object, client: unknown) => Pool;

/** The size of the second pool, unless the first one is smaller. */
const CONNECTIONS_MAX = 4;

/** How long closing waits for connections that are being made, in ms. */
const CLOSING_MS = 1000;

const pools = new WeakMap<Pool, MirrorPool>();

/** Without a listener, a lost connection ends the process. The next statement finds out. */
export function ignore(): void {}

export class MirrorPool {
  readonly #given: Pool;
  #second: Pool | undefined;
  #mirrors = 0;

  private constructor(given: Pool) {
    this.#given = given;
    given.on('error', ignore);
    pools.set(given, this);
  }

  /** Call `leave` once for each call. */
  static join(given: Pool): MirrorPool {
    const pool = pools.get(given) ?? new MirrorPool(given);
    pool.#mirrors++;
    return pool;
  }

  /** The client has the listener `ignore` for errors. */
  connect(timeoutMs: number): Promise<Client> {
    const pool = isLogPool(this.#given) ? (this.#second ??= secondPool(this.#given, timeoutMs)) : this.#given;
    return new Promise((resolve, reject) => {
      // With a callback, the listener is there before the connection can report an error.
      pool.connect((error, client) => {
        client?.on('error', ignore);
        return client === undefined ? reject(error!) : resolve(client);
      });
    });
  }

  async leave(): Promise<void> {
    if (--this.#mirrors > 0) return;
    pools.delete(this.#given);
    this.#given.off('error', ignore);
    if (this.#second !== undefined) await settlesWithin(CLOSING_MS, this.#second.end());
  }
}

function secondPool(given: Pool, timeoutMs: number): Pool {
  const { options } = given;
  // Without a time limit, attempts to connect to a server that hangs would keep their places.
  const connectionTimeoutMillis = options.connectionTimeoutMillis || timeoutMs;
  const limits = {
    min: 0,
    max: Math.min(options.max, CONNECTIONS_MAX),
    allowExitOnIdle: true,
    connectionTimeoutMillis,
  };
  const PgPool = baseClassOf(given);
  // The options of a pool do not enumerate the password.
  const pool = new PgPool({ ...options, password: options.password, ...limits }, given.Client);
  pool.on('error', ignore);
  // A program may set the role or other settings of each new session.
  pool.on('connect', (client) => given.emit('connect', client));
  return pool;
}

/** The class of pg-pool. The constructor of a program's subclass may take other arguments. */
function baseClassOf(object: object): PoolClass {
  if (Object.hasOwn(object, 'totalCount')) return object.constructor as PoolClass;
  return baseClassOf(Object.getPrototypeOf(object) as object);
}
