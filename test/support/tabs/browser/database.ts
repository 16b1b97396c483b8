/**
 * IndexedDB with one database of one version (https://w3c.github.io/IndexedDB/#transaction-scheduling). Each event is a
 * task of the page that has asked for it, so that a page can be frozen or killed at any point of a transaction.
 */
import type { EventLoop } from '../event-loop.js';
import type { Realm } from '../realm.js';
import type { Records } from './object-store.js';
import { Request, Transaction } from './transaction.js';

interface Connection {
  readonly realm: Realm;
  readonly target: EventTarget;
}

/** A database as plain data: each object store has its keys with their values. */
export interface SavedDatabase {
  readonly name: string;
  readonly version: number;
  readonly stores: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
}

export class Database {
  readonly stores = new Map<string, Records>();
  /** Called after each transaction. */
  onChange = (): void => undefined;
  readonly #loop: EventLoop;
  readonly #connections = new Set<Connection>();
  /** Those that have not finished, in the order of their creation. */
  readonly #transactions = new Map<Transaction, Connection>();
  /** Defined while the database does not answer. */
  #stalledWork: (() => void)[] | undefined;
  #id: Pick<SavedDatabase, 'name' | 'version'> | undefined;

  constructor(loop: EventLoop, saved?: SavedDatabase) {
    this.#loop = loop;
    this.#id = saved && { name: saved.name, version: saved.version };
    for (const [name, records] of Object.entries(saved?.stores ?? {}))
      this.stores.set(name, new Map(Object.entries(structuredClone(records))));
  }

  save(): SavedDatabase {
    const stores = Array.from(this.stores, ([name, records]) => [name, Object.fromEntries(records)] as const);
    return structuredClone({ ...this.#id!, stores: Object.fromEntries(stores) });
  }

  /** `indexedDB` of a page. */
  factoryFor(realm: Realm) {
    return { open: (name: string, version: number) => this.#open(realm, name, version) };
  }

  /** Answers nothing for a time, or until `recover` is called. */
  stall(ms: number): void {
    const stalled = (this.#stalledWork = [...(this.#stalledWork ?? [])]);
    this.#loop.post(ms, () => this.#stalledWork === stalled && this.recover());
  }

  recover(): void {
    const stalled = this.#stalledWork ?? [];
    this.#stalledWork = undefined;
    for (const work of stalled) this.#onDisk(work);
  }

  isOpenIn(realm: Realm): boolean {
    return [...this.#connections].some((connection) => connection.realm === realm);
  }

  /** The transactions that cannot finish without a page. */
  dependingOn(realm: Realm): Transaction[] {
    const own = [...this.#transactions].filter(([, connection]) => connection.realm === realm);
    return own.map(([transaction]) => transaction).filter(({ state }) => state !== 'committing');
  }

  /** Closes the connections of a page with the "forced flag", as a browser does when its storage process ends. */
  forceClose(realm: Realm): void {
    for (const [transaction, connection] of this.#transactions)
      if (connection.realm === realm) transaction.fail(new DOMException('the connection was lost', 'AbortError'));
    for (const connection of this.#connections) {
      if (connection.realm !== realm) continue;
      this.#connections.delete(connection);
      realm.post(() => connection.target.dispatchEvent(new Event('close')));
    }
  }

  #open(realm: Realm, name: string, version: number): Request {
    const request = new Request();
    const connection = { realm, target: new EventTarget() };
    const answer = (): void => {
      this.#connections.add(connection);
      request.result = Object.assign(connection.target, {
        createObjectStore: (store: string) => this.stores.set(store, new Map()),
        transaction: (names: readonly string[], mode: Transaction['mode']) => this.#begin(connection, names, mode),
        close: () => this.#connections.delete(connection),
      });
      if (this.#id === undefined) request.dispatchEvent(new Event('upgradeneeded'));
      const id = (this.#id ??= { name, version });
      if (name !== id.name || version !== id.version)
        throw new Error(`a page opens version ${version} of ${name}, but there is version ${id.version} of ${id.name}`);
      request.dispatchEvent(new Event('success'));
    };
    this.#loop.post(this.#loop.random.below(30), () => this.#onDisk(() => realm.post(answer)));
    return request;
  }

  #begin(connection: Connection, names: readonly string[], mode: Transaction['mode']): Transaction {
    if (!this.#connections.has(connection)) throw new DOMException('the connection is closed', 'InvalidStateError');
    const transaction: Transaction = new Transaction(names, mode, {
      realm: connection.realm,
      stores: this.stores,
      onDisk: (work) => this.#onDisk(work),
      onFinished: () => {
        this.#transactions.delete(transaction);
        this.onChange();
        this.#startTransactions();
      },
    });
    this.#transactions.set(transaction, connection);
    this.#startTransactions();
    return transaction;
  }

  #startTransactions(): void {
    const earlier: Transaction[] = [];
    for (const transaction of this.#transactions.keys()) {
      if (!earlier.some((other) => conflict(other, transaction))) transaction.start();
      earlier.push(transaction);
    }
  }

  #onDisk(work: () => void): void {
    this.#loop.post(this.#loop.random.below(4), () => {
      if (this.#stalledWork === undefined) work();
      else this.#stalledWork.push(work);
    });
  }
}

function conflict(a: Transaction, b: Transaction): boolean {
  return (a.mode === 'readwrite' || b.mode === 'readwrite') && a.names.some((name) => b.names.includes(name));
}
