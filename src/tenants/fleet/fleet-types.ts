import type { ByteCodec } from '../../codecs/schema/byte-codec.js';
import type { RestoreBackupOptions } from '../../storage/file/backup/folder-backups.js';
import type { MomentReached } from '../../storage/file/backup/moment.js';
import type { LogReport } from '../../storage/file/repair/verify.js';

/** Options of `Stores.forEach`. */
export interface ForEachOptions {
  /**
   * Keeps the progress under this name. A later call with it visits only the stores that are left or have failed. After
   * a crash, those of the last second are visited again. Two processes that run the same job can also both visit a
   * store. The record has the names of failed stores until the job runs again, even if they are deleted.
   *
   * Make the function idempotent. Stores that are created during a job may be left out. Give each job a unique name. A
   * finished job stays finished, and calling it again warns unless you pass `skipFinished: true`.
   */
  readonly job?: string | undefined;
  /** Suppresses the warning that `job` had already finished, in which case the call visits no store. */
  readonly skipFinished?: boolean | undefined;
  /** How many stores are visited at the same time, while the process has room. Default: 4. */
  readonly concurrency?: number | undefined;
  /** Called after each store. */
  readonly onProgress?: ((progress: ForEachProgress) => void) | undefined;
  /** Stops after the visits that are under way. */
  readonly signal?: AbortSignal | undefined;
}

/** How far a call of `forEach` is. The numbers leave out what earlier calls have done. */
export interface ForEachProgress {
  /** The store whose visit has just ended. */
  readonly name: string;
  readonly done: number;
  readonly failed: number;
  readonly total: number;
}

/** What a call of `forEach` has done. */
export interface ForEachResult {
  /** The number of stores that were visited without an error. */
  readonly done: number;
  /** The stores that failed to open, or whose callback threw. `onError` gets a warning if you do not read this. */
  readonly failures: readonly { readonly name: string; readonly error: unknown }[];
}

/** Options of `Stores.import`. */
export interface ImportStoreOptions extends RestoreBackupOptions {
  /**
   * Replaces the store if it exists. It stays in use until the copy is complete and verified. Then it is deleted as by
   * `delete`, and the copy takes its name, even if the process crashes. Default: false.
   */
  readonly replace?: boolean | undefined;
}

/** The result of `Stores.import`. */
export interface ImportedStore extends MomentReached {
  /** With `at`: the projections that lack rows because of a later erasure. Call `store.rebuild` for each. */
  readonly staleProjections: readonly string[];
}

/** The part of a catalog that copies stores. */
export interface StoreCopies {
  /** The codec of the stores' logs. */
  readonly codec: ByteCodec;
  /** Undefined if there is no such store, or if it has no log yet. */
  export(name: string, dir: string): Promise<LogReport | undefined>;
  /**
   * Imports a store atomically, and makes it due to wake up. With `replace`, an existing store is marked as deleted,
   * and `purge` puts the copy in its place.
   *
   * @throws (rejects) `LogNotEmpty` if it exists, without `replace`
   */
  import(name: string, dir: string, options: ImportStoreOptions): Promise<ImportedStore>;
}

/** The part of a catalog that stores the progress of each `forEach` job. Job names follow the rules of store names. */
export interface JobRecords {
  load(job: string): Promise<string | undefined>;
  /** Replaces the text atomically. */
  save(job: string, text: string): Promise<void>;
}
