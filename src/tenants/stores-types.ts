import type { Events } from '../codecs/definitions/event-types.js';
import type { Tables } from '../codecs/definitions/table-types.js';
import type { LogOptions } from '../store/types/options.js';
import type { LogReport } from '../storage/file/repair/verify.js';
import type { StoreLogs } from './catalog.js';
import type { ForEachOptions, ForEachResult, ImportedStore, ImportStoreOptions } from './fleet/fleet-types.js';
import type { CloseOptions } from '../store/close-options.js';

/** The options of `openStore` that describe one log, and so do not apply to many. */
type OfOneLog = 'log' | 'snapshot' | 'lineage' | 'readOnly' | 'waitForLock' | 'standby';

/**
 * Options of `openStores`. The options of `openStore`, such as `tables` and `limits`, apply to each store.
 *
 * Size your processes by the tenants that are active at the same time, and measure with your own data:
 *
 * - An open store takes a fixed amount of memory, plus its rows. Give a process at least twice its `memoryBytesMax`,
 *   which leaves out garbage.
 * - Opening a store loads all its rows, on the event loop that all stores share. If the same stores open again and
 *   again, raise `idleMs` and `memoryBytesMax`, or add processes.
 * - Each open folder renews its lock every second, so even idle folders take CPU time. With the defaults,
 *   `memoryBytesMax` closes stores before `openMax` does. If you raise it, lower `openMax` until an idle process uses
 *   little CPU.
 *
 * The stores of a process share one event loop, so a long transaction holds up all of them. A store that cannot be
 * opened, however, fails only its own callers, and is retried. After a crash, each store that was open is opened once,
 * to see what is due.
 */
export interface StoresOptions<S extends Tables, E extends Events, IsShared extends boolean = boolean> extends Omit<
  LogOptions<S, E>,
  OfOneLog | 'onError'
> {
  /** Where the stores are: `fileLogs({ dir })`, or `postgresLogs({ pool })` from `memoir/stores/postgres`. */
  readonly logs: StoreLogs<IsShared>;
  /** A store closes when nobody has used it for this long, in ms. Default: 60,000. */
  readonly idleMs?: number;
  /**
   * Above this estimated memory of all open stores, the least recently used ones close. Default: 512 MiB. A store stays
   * open while it has a caller, a running effect, or work that is due within a second. One that alone exceeds the limit
   * is reported, and counts as half of it.
   */
  readonly memoryBytesMax?: number;
  /** Above this number of open stores, the least recently used ones close. Default: 10,000. */
  readonly openMax?: number;
  /**
   * With false, this process is a script: it opens no store for its timers, effects or expiring rows, cancels no
   * wake-up, and does not count as a release. Default: true. If a script lacks an effect of the release that has
   * started last, it leaves timers and deliveries to the program.
   *
   * A script that writes passes the program's definitions and `wake: false`. With folders, stop the program first.
   * While a process with `wake: false` owns a store, the effects that this process lacks do not run. Give all effects
   * to every process that serves requests.
   *
   * A store that has opened only for a timer, an effect or an expired row closes again afterwards. If a release adds
   * `expires` to an existing table, every store opens once in the background.
   */
  readonly wake?: boolean;
  /** With true, the process only reads; see {@link ReadOnlyStoresOptions}. Default: false. */
  readonly readOnly?: false;
  /** Gets the errors of background work, with the name of the store if they concern one. Default: `console.error`. */
  readonly onError?: (error: unknown, store: string | undefined) => void;
}

/**
 * Options of a read-only `openStores`. Options that only concern writing, such as `limits`, are ignored.
 *
 * Such a process works alongside the running program, even with folders, and changes nothing. It refuses a store that
 * still needs a data upgrade or a new projection, so after such a release, let the program visit all stores with
 * `forEach` first.
 */
export interface ReadOnlyStoresOptions<S extends Tables, E extends Events> extends Omit<
  StoresOptions<S, E>,
  'readOnly'
> {
  /** Takes no lock and no lease, and writes nothing, so it works beside the program. */
  readonly readOnly: true;
}

export type AnyStoresOptions = StoresOptions<Tables, Events> | ReadOnlyStoresOptions<Tables, Events>;

/** The result of `openStores` with `readOnly`. The options `create` of `use` and `job` of `forEach` are refused. */
export type ReadOnlyStores<Store> = Omit<Stores<Store>, 'create' | 'delete' | 'import'>;

/** Options of `use` and `hold`. */
export interface UseOptions {
  /** Creates the store if it does not exist, as `create` does. Default: false. */
  readonly create?: boolean;
}

/** Keeps a store open until it is released. */
export interface StoreHold<Store> extends Disposable {
  readonly name: string;
  readonly store: Store;
  /** Asks you to release the hold: the store is being deleted, has failed or has moved, or all stores are closing. */
  readonly signal: AbortSignal;
  /** Lets the store close. Do not use it afterwards. Further calls do nothing. */
  release(): void;
}

/** What `stats` says about the stores in this process. */
export interface StoresStats {
  readonly open: number;
  /** The estimated memory of the open stores, and its limit. */
  readonly memoryBytes: number;
  readonly memoryBytesMax: number;
  /** How often a store was opened, how often that was for its due work, and how often opening failed. */
  readonly opened: number;
  readonly woken: number;
  readonly failed: number;
  /** How often a store was closed to make room. */
  readonly evicted: number;
  /** The ten largest open stores, largest first. */
  readonly largest: readonly { readonly name: string; readonly memoryBytes: number }[];
}

/**
 * Many stores with the same definitions, by name. A name is any text of 1 to 80 bytes in UTF-8 without control
 * characters, and is compared exactly. Other names are refused with `OptionInvalid`.
 */
export interface Stores<Store> extends AsyncDisposable {
  /**
   * Opens a store if it is closed, and keeps it open until `work` has ended.
   *
   * @returns what `work` returns
   * @throws (rejects) `StoreNotFound`; the errors of `openStore`; `StoreClosed`
   */
  use<A>(name: string, work: (store: Store) => A, options?: UseOptions): Promise<Awaited<A>>;
  /** As `use`, for work that is not one function, such as a subscription. */
  hold(name: string, options?: UseOptions): Promise<StoreHold<Store>>;
  /**
   * Creates an empty store, without opening it. Returns false if it exists.
   *
   * @throws (rejects) `StoreDeleted` for the name of a deleted store
   */
  create(name: string): Promise<boolean>;
  has(name: string): Promise<boolean>;
  /** The names of all stores, or of those above `after`, in the order of their code points. Opens none. */
  list(options?: { readonly after?: string | undefined }): AsyncIterable<string>;
  /**
   * Deletes a store with its whole history. New callers are refused at once, and the data are removed when the present
   * callers in all processes have finished. Returns false if there is no such store. The catalog keeps the name, and
   * only `import` can use it again, so that the store's clients cannot reach a new one.
   *
   * A deleted store comes back if PostgreSQL loses the deletion, because you restore an older backup, or it fails over
   * to a replica that lags. Delete the store again.
   *
   * @throws (rejects) `LogLocked` if it is still in use after 30 seconds; it is then removed as soon as that ends
   */
  delete(name: string): Promise<boolean>;
  /**
   * Copies a store with its whole history to a new folder, as a backup. The store may be in use. In PostgreSQL, a
   * process makes one export or import at a time, which takes one connection, so give the pool at least two.
   *
   * To move a tenant to another database, export its store, import it there, and delete the original.
   *
   * @throws (rejects) `StoreNotFound`; `LogNotEmpty`, `Damaged`, `LogRefused`
   */
  export(name: string, dir: string): Promise<LogReport>;
  /**
   * Creates a store from a backup or a data folder, or from its history up to a moment. It appears whole or not at
   * all. As in every copy, its effects wait for `store.effects.resume`. Named readers keep their positions only from
   * PostgreSQL to PostgreSQL, without `at`. Otherwise they get `LineageChanged`, so let them catch up before the
   * export.
   *
   * @throws (rejects) `LogNotEmpty` if the store exists, without `replace`; `LogLocked` if it is still in use after 30
   *   seconds, and is replaced when that ends; `FormatUnknown`; the errors of `restore` of a `fileLog`
   */
  import(name: string, dir: string, options?: ImportStoreOptions): Promise<ImportedStore>;
  /**
   * Calls `work` for each store, without closing others to make room. A store that fails does not stop the rest.
   *
   * The call does not reject for such a store, so check the `failures` in the result.
   *
   * @throws (rejects) the reason of the `signal`; `StoreClosed`, `OptionInvalid`; `LogRefused` if the catalog fails
   */
  forEach(work: (store: Store, name: string) => unknown, options?: ForEachOptions): Promise<ForEachResult>;
  stats(): StoresStats;
  /** With `handover`, leaves the backlog of subscriptions to the next process. */
  close(options: CloseOptions | undefined): Promise<void>;
  /**
   * Lets running effects finish, then refuses new callers and waits for the present ones. Closes all stores, and lets
   * other processes take them.
   *
   * If you serve the stores, shut down in this order, because the handler can forward requests to their new owners. No
   * command fails as long as another process with an `address` runs:
   *
   * 1. Take the process out of your load balancer.
   * 2. Await `stores.close()`, which hands the stores over.
   * 3. Call `server.close()`, and then `handler.close()`.
   */
  close(): Promise<void>;
}
