// The connections of all mirrors that were given one pool.
//
// Invariant: a mirror takes no connection from a pool that a log uses. Its transaction waits for the store, which needs
// a connection to read old batches, to sync or to finish an erasure. It also waits for the locks of other mirrors that
// do so. So such a mirror gets its connections from a second pool, which differs from the first only in its limits.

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

/** The part of pg's `Pool` that a mirror uses. This entry point does not import pg. */
export interface Pool {
  readonly totalCount: number;
  readonly ending: boolean;
  options: { readonly max: number };
  readonly Client: new (options: object) => object;
  connect(callback: (error: Error | undefined, client: Client | undefined) => void): void;
  end(): Promise<void>;
  on(event: string, listener: (...values: unknown[]) => void): unknown;
  off(event: 'error', listener: () => void): unknown;
  emit(event: string, ...values: unknown[]): unknown;
  listenerCount(event: string): number;
}

type PoolClass = new (options: object) => Pool;

/** The events that are forwarded to the program's pool, whose listeners may set up, count or log connections. */
const EVENTS = ['connect', 'acquire', 'release', 'remove', 'error'];

/** The size of the second pool, unless the first one is smaller. */
const CONNECTIONS_MAX = 4;

/** How long closing waits for connections that are being made, in ms. */
const CLOSING_MS = 1000;

const pools = new WeakMap<Pool, MirrorPool>();

/** A no-op error listener, without which a lost connection crashes the process. The next statement fails instead. */
export function ignore(): void {}

export class MirrorPool {
  readonly #given: Pool;
  #second: Pool | undefined;
  #mirrors = 0;
  /** The longest that any of the mirrors waits for a connection, in ms. Each also has a timer of its own. */
  #timeoutMs = 0;

  private constructor(given: Pool) {
    this.#given = given;
    given.on('error', ignore);
    pools.set(given, this);
  }

  /** Registers a mirror as a user of the pool. Match each call with one of `leave`. */
  static join(given: Pool): MirrorPool {
    const pool = pools.get(given) ?? new MirrorPool(given);
    pool.#mirrors++;
    return pool;
  }

  /** Checks out a client, with `ignore` attached as its error listener. */
  connect(timeoutMs: number): Promise<Client> {
    this.#timeoutMs = Math.max(this.#timeoutMs, timeoutMs);
    // If the program has ended its pool, use that one, so that the call fails.
    const pool = isLogPool(this.#given) && !this.#given.ending ? this.#updatedSecond() : this.#given;
    return new Promise((resolve, reject) => {
      // Use the callback form, so that the error listener is attached before the connection can emit an error.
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

  #updatedSecond(): Pool {
    const { options } = this.#given;
    const limits = {
      min: 0,
      max: Math.min(options.max, CONNECTIONS_MAX),
      allowExitOnIdle: true,
      // A pool's timeout includes queueing, so use the mirror's. The program's own still limits each client's connect.
      connectionTimeoutMillis: this.#timeoutMs,
    };
    this.#second ??= secondPool(this.#given);
    this.#second.options = Object.setPrototypeOf(limits, options) as Pool['options'];
    return this.#second;
  }
}

function secondPool(given: Pool): Pool {
  // Called with `new`. It reads the options each time, because programs rotate credentials by changing them.
  function createClient(): object {
    return new given.Client(given.options);
  }
  const PgPool = baseClassOf(given);
  const pool = new PgPool({ ...given.options, Client: createClient });
  // Forward only the events that have listeners: an unhandled `error` event would throw.
  for (const event of EVENTS)
    pool.on(event, (...values) => given.listenerCount(event) > 0 && given.emit(event, ...values));
  return pool;
}

/** The class of pg-pool. The constructor of a program's subclass may take other arguments. */
function baseClassOf(pool: Pool): PoolClass {
  let object: object | null = pool;
  while (object !== null && !Object.hasOwn(object, 'totalCount'))
    object = Object.getPrototypeOf(object) as object | null;
  // A proxy that creates its pool at the first use has no such prototype.
  return (object ?? pool).constructor as PoolClass;
}
