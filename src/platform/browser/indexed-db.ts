// The part of IndexedDB that memoir uses (https://w3c.github.io/IndexedDB/), with promises. The types are declared
// here so that programs for Node need no types of the DOM.
//
// Invariants:
// - A call resolves only if all writes of its work are stored. Work runs again only if none of its `put`s is.
// - A suspended page has no transaction that waits for its code. WebKit would keep the locks of such a transaction,
//   and all other pages would wait (https://github.com/w3c/IndexedDB/issues/381). So a transaction is committed as soon
//   as its work has ended, and aborted if the page is suspended before that.
// - Transactions begin in the order of their calls, except that a later call can overtake one that must run again, or
//   a read that waits for the page to resume.
// - Only `open` creates a database. A connection that the browser has closed is replaced, unless the database is gone.

import { MemoirError } from '../errors.js';
import { PageLifecycle } from './page-lifecycle.js';

type Listening<Type extends string> = { addEventListener(type: Type, listener: (event: Event) => void): void };
type Event = { readonly target: { readonly error: Error | null } };
type Key = string | number;

interface Request<A> extends Listening<'success' | 'error' | 'upgradeneeded'> {
  readonly result: A;
  readonly error: Error | null;
}

interface OpenRequest extends Request<Connection> {
  /** The transaction that creates the database. */
  readonly transaction: Transaction;
}

/** Made by `keysBetween`. */
type KeyRange = { readonly lower: unknown };

export interface ObjectStore<V> {
  get(key: Key): Request<V | undefined>;
  getAll(range?: KeyRange, count?: number): Request<V[]>;
  getAllKeys(range?: KeyRange, count?: number): Request<Key[]>;
  openKeyCursor(range: null, direction: 'next' | 'prev'): Request<{ readonly key: Key } | null>;
  put(value: V, key: Key): unknown;
  delete(keys: Key | KeyRange): unknown;
  clear(): unknown;
}

interface Transaction extends Listening<'complete' | 'abort' | 'error'> {
  readonly error: Error | null;
  objectStore(name: string): ObjectStore<never>;
  commit(): void;
  abort(): void;
}

interface Connection extends Listening<'versionchange' | 'close'> {
  createObjectStore(name: string): unknown;
  transaction(names: readonly string[], mode: Mode, options: { readonly durability: 'strict' }): Transaction;
  close(): void;
}

interface Host {
  readonly indexedDB?: {
    open(name: string, version: number): OpenRequest;
    deleteDatabase(name: string): Request<undefined>;
    databases(): Promise<readonly { readonly name?: string }[]>;
  };
  readonly IDBKeyRange: { bound(lower: Key, upper: Key): KeyRange };
}

type Mode = 'readonly' | 'readwrite';

/** The object stores of a database, by name. @typeParam V the type of the values of each */
export type ObjectStores<V> = { readonly [N in keyof V]: ObjectStore<V[N]> };

type Work<V, A> = (stores: ObjectStores<V>) => A | Promise<A>;

/** How a transaction has ended. */
type Ending<A> =
  | { readonly type: 'committed'; readonly result: A }
  | { readonly type: 'suspended' }
  | { readonly type: 'failed'; readonly error: unknown; readonly mayBeStored: boolean };

/** How often one call replaces a lost connection before it fails. */
const LOSSES_MAX = 2;

const SUSPENDED = Symbol('suspended');

const host = globalThis as unknown as Host;

/** Both ends are included. */
export function keysBetween(lower: Key, upper: Key): KeyRange {
  return host.IDBKeyRange.bound(lower, upper);
}

export function answerTo<A>(request: Request<A>): Promise<A> {
  return new Promise((resolve, reject) => {
    request.addEventListener('success', () => resolve(request.result));
    request.addEventListener('error', () => reject(request.error ?? new Error('the request has failed')));
  });
}

/**
 * An open database. Its calls reject with `LogRefused` when IndexedDB fails, and nothing was written then. A write
 * rejects with `OutcomeUnknown` if the connection is lost during its commit.
 */
export class IndexedDb<V> {
  readonly #name: string;
  readonly #names: readonly string[];
  /** Drops the connection on freeze: a frozen page ignores `versionchange`, and would block deleting the database. */
  readonly #page = new PageLifecycle(() => this.#connection && this.#drop(this.#connection));
  /** Undefined once it is closed or lost. */
  #connection: Connection | undefined;
  #reopening: Promise<void> | undefined;
  #isOpen = true;
  #runningCalls = 0;

  private constructor(name: string, names: readonly string[], connection: Connection) {
    this.#name = name;
    this.#names = names;
    this.#use(connection);
  }

  /** False after `close`, and once any tab deletes the database. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Deletes a database, and closes it in all tabs. */
  static async delete(name: string): Promise<void> {
    try {
      if (host.indexedDB !== undefined) await answerTo(host.indexedDB.deleteDatabase(name));
    } catch (error) {
      throw refusal(error);
    }
  }

  /** The names of all databases. Empty if the browser refuses to list them. */
  static async names(): Promise<readonly string[]> {
    const all = await host.indexedDB?.databases().catch(() => undefined);
    return all?.flatMap(({ name }) => name ?? []) ?? [];
  }

  /** Opens a database, and creates it with these object stores if it is new. */
  static async open<V>(name: string, names: readonly (keyof V & string)[]): Promise<IndexedDb<V>> {
    if (host.indexedDB === undefined)
      throw new MemoirError('LogRefused', 'there is no IndexedDB here: it needs a browser page or a worker');
    try {
      const request = host.indexedDB.open(name, 1);
      request.addEventListener('upgradeneeded', () => {
        for (const store of names) request.result.createObjectStore(store);
      });
      return new IndexedDb(name, names, await answerTo(request));
    } catch (error) {
      throw refusal(error);
    }
  }

  /**
   * Runs work in one transaction, and resolves when its writes are on the disk. The work may await only requests of
   * this transaction: IndexedDB commits as soon as none is left. It must not catch their errors. Work that returns no
   * promise is committed at once, so it does not need the page to go on running.
   *
   * Any work may run again, after the page has been suspended or the connection lost. Work that both deletes and puts
   * must await a request first: WebKit commits only the deletions of a transaction that starts after its page is left.
   *
   * @param names the object stores that the work uses. Transactions on other ones do not delay it.
   */
  async transact<A>(mode: Mode, work: Work<V, A>, names = this.#names): Promise<A> {
    this.#runningCalls++;
    try {
      return await this.#runUntilCommitted(mode, work, names);
    } catch (error) {
      throw refusal(error);
    } finally {
      this.#runningCalls--;
      this.#releaseIfDone();
    }
  }

  /** Closes the database. Transactions that have already begun still finish. */
  close(): void {
    this.#isOpen = false;
    if (this.#connection !== undefined) this.#drop(this.#connection);
    this.#releaseIfDone();
  }

  async #runUntilCommitted<A>(mode: Mode, work: Work<V, A>, names: readonly string[]): Promise<A> {
    // Only reads wait for the page to resume. A write is tried immediately, as it can commit if it is synchronous.
    if (mode === 'readonly' && this.#page.isSuspended) await this.#page.resumed;
    let losses = 0;
    for (;;) {
      if (this.#connection === undefined) await this.#reopen();
      const connection = this.#connection;
      if (connection === undefined) throw new MemoirError('LogRefused', `IndexedDB: ${CLOSED}`);
      let tx: Transaction;
      try {
        tx = connection.transaction(names, mode, { durability: 'strict' });
      } catch (error) {
        if (!isConnectionLost(error) || losses++ === LOSSES_MAX) throw error;
        this.#drop(connection);
        continue;
      }
      const ending = await run(tx, () => work(storesOf(tx, names)), this.#page);
      if (ending.type === 'committed') return ending.result;
      if (ending.type === 'suspended') {
        await this.#page.resumed;
        continue;
      }
      if (!isConnectionLost(ending.error)) throw ending.error;
      this.#drop(connection);
      if (mode === 'readwrite' && ending.mayBeStored) throw unknownOutcome(ending.error);
      if (losses++ === LOSSES_MAX) throw ending.error;
    }
  }

  /** All calls that need a connection wait for the same request. */
  #reopen(): Promise<void> {
    this.#reopening ??= this.#openExisting().finally(() => (this.#reopening = undefined));
    return this.#reopening;
  }

  async #openExisting(): Promise<void> {
    if (!this.#isOpen) return;
    const request = host.indexedDB!.open(this.#name, 1);
    request.addEventListener('upgradeneeded', () => {
      // The database has been deleted. Aborting undoes its creation, and fails the request.
      this.close();
      request.transaction.abort();
    });
    try {
      this.#use(await answerTo(request));
    } catch (error) {
      if (this.isOpen) throw error;
    }
  }

  #use(connection: Connection): void {
    if (!this.#isOpen) return connection.close();
    this.#connection = connection;
    // An open connection would block the tab that deletes the database.
    connection.addEventListener('versionchange', () => this.close());
    connection.addEventListener('close', () => this.#drop(connection));
  }

  #drop(connection: Connection): void {
    connection.close();
    if (this.#connection === connection) this.#connection = undefined;
  }

  #releaseIfDone(): void {
    if (!this.#isOpen && this.#runningCalls === 0) this.#page.close();
  }
}

function storesOf<V>(tx: Transaction, names: readonly string[]): ObjectStores<V> {
  return Object.fromEntries(names.map((name) => [name, tx.objectStore(name)])) as unknown as ObjectStores<V>;
}

async function run<A>(tx: Transaction, work: () => A | Promise<A>, page: PageLifecycle): Promise<Ending<A>> {
  const isCommitted = new Promise<boolean>((resolve) => {
    tx.addEventListener('complete', () => resolve(true));
    tx.addEventListener('abort', () => resolve(false));
  });
  // If a transaction gets its locks after the page has entered the cache, WebKit fails each `put` with
  // `InvalidStateError` (`IDBTransaction::putOrAddOnServer`), and still reports `complete`.
  const requestErrors: unknown[] = [];
  tx.addEventListener('error', ({ target }) => requestErrors.push(target.error));
  try {
    const running = work();
    const result = running instanceof Promise ? await abortOnSuspend(tx, running, page) : running;
    if (result === SUSPENDED) return { type: 'suspended' };
    end(tx, 'commit');
    if (!(await isCommitted)) return { type: 'failed', error: tx.error, mayBeStored: true };
    if (requestErrors.length > 0) return { type: 'failed', error: requestErrors[0], mayBeStored: false };
    return { type: 'committed', result };
  } catch (error) {
    end(tx, 'abort');
    const mayBeStored = await isCommitted;
    // Prefer `tx.error`, because the requests of an aborted transaction report only a generic `AbortError`.
    return { type: 'failed', error: tx.error ?? error, mayBeStored };
  }
}

function abortOnSuspend<A>(tx: Transaction, running: Promise<A>, page: PageLifecycle): Promise<A | typeof SUSPENDED> {
  return new Promise((resolve, reject) => {
    const stopListening = page.onSuspend(() => {
      if (end(tx, 'abort')) resolve(SUSPENDED);
    });
    void running.then(resolve, reject).finally(stopListening);
  });
}

/** Returns false if the transaction is ending already. */
function end(tx: Transaction, how: 'commit' | 'abort'): boolean {
  try {
    tx[how]();
    return true;
  } catch {
    return false;
  }
}

/**
 * A closed connection throws `InvalidStateError`. Its transactions end with `AbortError`
 * (https://w3c.github.io/IndexedDB/#closing-connection), or with `UnknownError` when WebKit has lost the process that
 * holds its databases (`IDBDatabase::connectionToServerLost`).
 */
function isConnectionLost(error: unknown): boolean {
  return ['InvalidStateError', 'AbortError', 'UnknownError'].includes(nameOf(error));
}

function nameOf(error: unknown): string {
  return (error as Error | null)?.name ?? '';
}

function unknownOutcome(cause: unknown): MemoirError {
  return new MemoirError('OutcomeUnknown', 'IndexedDB: the connection was lost during a commit', { cause });
}

const CLOSED = 'the database was closed or deleted, for example with the data of this site: open it again';

const EXPLANATIONS: Readonly<Record<string, string>> = {
  QuotaExceededError: "the browser's storage quota for this site is used up: free space, or store less",
  InvalidStateError: CLOSED,
  SecurityError: 'the browser does not allow this page to store data',
  VersionError: 'a newer release of memoir has written this database: reload the page',
};

function refusal(cause: unknown): MemoirError {
  if (cause instanceof MemoirError) return cause;
  const explanation = EXPLANATIONS[nameOf(cause)] ?? String(cause);
  return new MemoirError('LogRefused', `IndexedDB: ${explanation}`, { cause });
}
