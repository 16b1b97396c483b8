import type { LogPlan } from '../log/byte-log.js';
import type { Keep } from '../log/retention/retention-options.js';
import type { JobRecords, StoreCopies } from './fleet/fleet-types.js';

/** Where many stores are kept: the result of `fileLogs` or `postgresLogs`. */
export interface StoreLogs<IsShared extends boolean = boolean> {
  /** Whether several processes can use them. */
  readonly isShared: IsShared;
  /** The option `keep` of each log. */
  readonly keep?: Keep;
  /** Opens the catalog for `openStores`. It is internal, and can change in any release. */
  open(): Promise<Catalog>;
  /** Opens the catalog for `openStores` with `readOnly`. */
  read(): Promise<CatalogReader>;
}

/** The catalog operations that need no lock, lease or write. */
export interface CatalogReader extends Pick<Catalog, 'list' | 'close'> {
  readonly copies: Pick<StoreCopies, 'codec' | 'export'>;
  readonly releases: Pick<ReleaseRecords, 'load'>;
  /** Undefined if there is no such store. */
  find(name: string): Promise<Pick<Claim, 'id' | 'log'> | undefined>;
}

/** The part of a catalog that stores its release records, as numbered, immutable strings. */
export interface ReleaseRecords {
  /** Loads the records from a number on, in any order. */
  load(from: number): Promise<ReadonlyMap<number, string>>;
  /** Does nothing if the number is taken. */
  add(number: number, text: string): Promise<void>;
}

/**
 * Tracks which stores exist, which process owns each open one, and when each closed one must wake up. A store whose
 * owner has died is due to wake up at once.
 *
 * Callers pass checked names, have at most one claim for a name, and do not claim and release it at the same time.
 *
 * If a process crashes while a tenant's store is open, the catalog of tenants does not know about the timers that the
 * store has scheduled since it opened. So memoir marks each store as "due now" in the catalog before opening it, and
 * records the real time of its next work only after closing it. After a crash, the mark remains, so memoir reopens the
 * store and finds its timers. Updating the catalog with each commit would instead add a second write to every
 * transaction.
 *
 * A tenant's timer can fire late in one rare case. A process pauses for so long that the others consider it dead. It
 * then resumes, commits a timer, and dies within a second, before the catalog of tenants has learned of that timer. The
 * timer then fires only when the tenant's store is next opened.
 */
export interface Catalog {
  /** How often `poll` must be called, in ms. */
  readonly pollMs: number;
  readonly copies: StoreCopies;
  readonly jobs: JobRecords;
  readonly releases: ReleaseRecords;
  has(name: string): Promise<boolean>;
  /** The names above `after`, in the order of their UTF-8 bytes. */
  list(after: string): AsyncIterable<string>;
  /**
   * Returns false if the store exists.
   *
   * @throws (rejects) `LogLocked` while one of this name is being deleted, and `StoreDeleted` ever after
   */
  create(name: string): Promise<boolean>;
  /**
   * Records that this process opens a store, or says where to forward its requests. Claiming it again replaces the
   * earlier claim. Undefined if there is no such store.
   */
  claim(name: string, forwarding: Forwarding): Promise<Claim | Elsewhere | undefined>;
  /** Claims a store only if it has no owner, and is due at this time. */
  claimDue(name: string, time: number): Promise<Claim | undefined>;
  /**
   * Durably marks a store as deleted, which hides it from callers. Returns false if there is no such store.
   *
   * @throws (rejects) `LogLocked` while it is being replaced
   */
  markDeleted(name: string): Promise<boolean>;
  /** Removes a marked store, and installs its replacement, if any. Returns false if a process still has it open. */
  purge(name: string): Promise<boolean>;
  /** Makes every store wake up as soon as a release runs whose number is above this one. */
  leaveAll(release: number): Promise<void>;
  /** Renews the claims of this process, and finds work. One call at a time. */
  poll(request: PollRequest): Promise<PollResult>;
  /** Tells other processes to forward no more requests to this one. */
  withdraw(): Promise<void>;
  /** Another process that accepts requests, as of the last poll. Also works after `close`. */
  peer(): Elsewhere | undefined;
  close(): Promise<void>;
}

/**
 * Where a request may be sent instead of opening the store here. `owner`: to the process that owns it. `anywhere`: also
 * to a process with room, if the store has no owner.
 */
export type Forwarding = 'never' | 'owner' | 'anywhere';

export interface Elsewhere {
  readonly address: string;
}

/** The record that this process has a store open. */
export interface Claim {
  /** Identifies the store. It changes if another process deletes the store and creates it again. */
  readonly id: string;
  readonly log: LogPlan;
  /** False for a guest, which reads and writes, but leaves effects and requests to the owner. */
  readonly isOwner: boolean;
  /** The wake-up time that the store had before this claim. */
  readonly wakeAtBefore: number;
  /** False if other processes may consider this process dead. The store must then be claimed again. */
  isValid(): boolean;
  /** Call when the database has reverted to an earlier state: it may have lost this claim, or the whole store. */
  invalidate?(): void;
  /** Makes the owner a guest. Unless another process claims the store, it wakes up at the given time. */
  resign?(wakeAt: number): Promise<void>;
  /**
   * Call when the store is closed.
   *
   * @param wakeAt when it must be open again, in ms since 1970; Infinity for never
   * @param leftBy the number of this process's release, if the store must also wake up as soon as a newer one runs
   */
  release(wakeAt: number, leftBy?: number): Promise<void>;
}

export interface PollRequest {
  /** Whether this process wants more stores. */
  readonly hasRoom: boolean;
  /** Asks for up to `limit` stores that are due at this time. */
  readonly time: number;
  readonly limit: number;
  /** This process's release number. Stores with work that older releases left become due, unless `limit` is 0. */
  readonly release?: number;
  /** The stores in which this process is a guest. */
  readonly guestIn: readonly string[];
}

export interface PollResult {
  readonly due: readonly string[];
  /** The stores in `guestIn` that have no owner any more. */
  readonly ownerless: readonly string[];
  /** Stores that are marked as deleted, and not purged yet. */
  readonly deleted: readonly string[];
  /** The address of this process, if another live one has it, too. */
  readonly sharedAddress?: string | undefined;
}
