import type { ConsumeMethod, NamedConsumerMethods } from '../../changes/consumers/consumer-types.js';
import type { IndexesOf, IndexSpec, RowOf, Table, Tables } from '../../codecs/definitions/table-types.js';
import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Block, Policy } from '../../changes/consumers/backpressure.js';
import type { CheckedCommands, RunMethod, UncheckedCommands } from '../../commands/command-types.js';
import type { Position } from '../../log/position.js';
import type { VerifiedSnapshot } from '../../snapshots/verified-snapshot.js';
import type { StoreEffects } from '../../changes/effects/control-types.js';
import type { CoreStore, TransactMethods, WriteMethods } from '../../core/store-types.js';
import type { ForkOptions, RestoreOptions, StoreOptions } from './options.js';
import type { CheckableStore } from './readable-store.js';
import type { Rebuilding } from '../../projections/rebuild-types.js';
import type { AddIndexOptions } from '../../releases/schema-changes/schema-changes.js';
import type {
  NewName,
  One,
  WithIndex,
  WithoutIndex,
  WithTable,
} from '../../releases/schema-changes/schema-change-types.js';
import type { AsyncTransactMethod } from '../../commands/async-transactions/async-types.js';
import type { EraseMethod } from '../../corrections/erasure/erasure-types.js';
import type { MergeMethod } from '../../corrections/merge/merge-types.js';
import type { UndoMethod } from '../../corrections/undo/undo-types.js';
import type { FiredTimers } from '../../commands/timers/timer-types.js';
import type { Projection, TablesOf } from '../../projections/definition/projection-types.js';
import type { Abort } from '../../platform/async/abort.js';
import type { LogPlan } from '../../log/byte-log.js';
import type { CloseOptions } from '../close-options.js';

/** The methods that all writable stores share. */
export interface AnyStore<S extends Tables, E extends Events = NoEvents, IsAsync extends boolean = boolean>
  extends
    CheckableStore<S, E, IsAsync>,
    WriteMethods<S, E>,
    AsyncTransactMethod<S, E>,
    Rebuilding,
    ForkMethod<S, E>,
    EraseMethod<S> {
  /** Lists and controls the deliveries of the store's effects. Throws `OptionInvalid` if the store has no effects. */
  readonly effects: StoreEffects;
  /**
   * Confirms that the clock is right after it has jumped ahead by more than `clockJumpMax`, so that rows expire and
   * timers fire by the new time. Until you call this, they do so as if the clock had not jumped.
   *
   * It confirms only the time of the clock, not a later date in the log.
   */
  confirmClock(): void;
  /**
   * Records the store's `environment` in a log that has another one: in a copy for staging, or after a rename. Effects
   * then wait for `effects.resume`, as in any copy. Does nothing unless the names differ.
   *
   * To rename an environment, call `confirmEnvironment`, resume each effect with `from: 'earliest'`, and delete the
   * rows of your mirrors in `memoir_mirrors`. A script or a read-only store needs the `environment` option only if it
   * runs effects, a mirror or a subscription.
   *
   * @throws (rejects) as `transact` does if the store accepts no writes
   */
  confirmEnvironment(): Promise<void>;
  /**
   * Fires all timers that are due by the store's clock, even if that has jumped, and resolves when their batches are in
   * the log. A store does this by itself, unless it has `timers: 'manual'`.
   *
   * @returns how many timers this call has fired and parked
   * @throws (rejects) as `transact` does if the store accepts no writes
   */
  fireTimers(): Promise<FiredTimers>;
  /**
   * Replaces the state by that of a snapshot. If the snapshot is damaged or does not fit the schema, nothing changes.
   * It is loaded in time slices while the store remains in use; transactions committed in the meantime are lost. Live
   * queries run again. Streams with markers get `reset` and continue; others end with `LineageChanged`, unless the
   * snapshot is of this log and not older than its head. Open views keep their state. Concurrent restores run one after
   * the other, in the order of the calls.
   *
   * With a durable log, the content of the log is replaced, too, atomically: after a crash it is entirely the old or
   * entirely the new one. Transactions made while the log is being replaced reject with `Aborted`.
   *
   * @throws (rejects) `Damaged`, `FormatUnknown`, `SchemaIncompatible`, `UniqueViolation`, `MissingValue`,
   *   `KeyInvalid`, `StoreClosed`; `LogRefused` if the log rejected the snapshot, and nothing has changed;
   *   `OutcomeUnknown` if it is unknown whether the log was replaced: the store is read-only until it is opened again
   */
  restore(snapshot: Uint8Array | VerifiedSnapshot, options?: RestoreOptions): Promise<void>;
}

/**
 * A store in memory: transactions are synchronous. `S` has all its tables, also those of projections. A function that
 * needs only some of them takes a `StoreWith`.
 *
 * @typeParam HasAsyncPast true for a fork and for `openStore` with `sync`, whose reads of the past return promises.
 *   Pass `boolean` for a function that takes those stores too.
 */
export interface Store<S extends Tables, E extends Events = NoEvents, HasAsyncPast extends boolean = false>
  extends
    AnyStore<S, E, HasAsyncPast>,
    TransactMethods<S, E, false>,
    Pick<CoreStore<S, E>, 'together'>,
    UndoMethod<S, E, false>,
    MergeMethod<S, E>,
    SchemaMethods<S, E, HasAsyncPast extends true ? 'fork' : 'memory'>,
    Disposable {
  /** Ends streams and live queries. The store remains readable; writes throw `StoreClosed`. */
  close(): void;
}

/** A store with a durable log, as `openStore` returns it: `transact` resolves once the batch is in the log. */
export interface DurableStore<S extends Tables, E extends Events = NoEvents>
  extends
    AnyStore<S, E, true>,
    TransactMethods<S, E, true>,
    UndoMethod<S, E, true>,
    MergeMethod<S, E>,
    SchemaMethods<S, E, 'durable'>,
    NamedConsumerMethods,
    AsyncDisposable {
  /**
   * Calls a handler for each batch, as on any `ReadableStore`. A durable store has one more policy:
   * `{ block: n }` makes writers wait for the consumer.
   */
  consume: ConsumeMethod<S, E, Policy | Block, Date>['consume'];
  /**
   * Saves a snapshot beside the log, so that the store opens faster, and drops batches that the log no longer needs.
   *
   * @returns the offset of the snapshot
   */
  saveSnapshot(): Promise<number>;
  /**
   * Resolves when the tables of all projections can be read: with `rebuild: 'online'`, once they are built. On a shared
   * log, it also waits for builds by other processes, but does not learn of their failures.
   *
   * @param options `signal` ends the wait, but not the build
   * @throws (rejects) `ProjectionStale` with the reason `RebuildFailed` if the last attempt of this process has failed;
   *   `WaitAborted`; `StoreClosed`
   */
  waitForRebuilds(options?: { readonly signal?: Abort }): Promise<void>;
  /** With `handover`, leaves the backlog of subscriptions to the next process. */
  close(options: CloseOptions | undefined): Promise<void>;
  /**
   * Waits until pending transactions are in the log, then ends change streams, live queries and `waitFor`, and unlocks
   * the log. Running effect handlers first get five seconds to finish; then their `signal` is aborted, and they get one
   * more second.
   *
   * @throws (rejects) `LogRefused` or `OutcomeUnknown` if earlier writes may not be durable. The log is unlocked
   *   anyway.
   */
  close(): Promise<void>;
}

/**
 * A store with a durable log and synchronous transactions, as `openStore` returns it with `sync: true`. `transact` and
 * `undo` return once the batch is in the log.
 *
 * Besides the errors of a store in memory, both methods throw `LogRefused` if the batch is certainly not in the log,
 * and `OutcomeUnknown`, with the transaction's `id`, if it may be. The store is then read-only until it is reopened.
 * They throw `Aborted` while `restore` or `erase` is replacing the log: await that call first.
 */
export interface SyncStore<S extends Tables, E extends Events = NoEvents>
  extends
    Store<S, E, true>,
    Pick<DurableStore<S, E>, 'saveSnapshot' | 'waitForRebuilds'>,
    NamedConsumerMethods,
    AsyncDisposable {
  // These also have the signatures from `Store`, since the compiler cannot prove that the two are compatible.
  readonly addIndex: SchemaMethods<S, E, 'sync'>['addIndex'] & Store<S, E, true>['addIndex'];
  readonly dropIndex: SchemaMethods<S, E, 'sync'>['dropIndex'] & Store<S, E, true>['dropIndex'];
  readonly addTable: SchemaMethods<S, E, 'sync'>['addTable'] & Store<S, E, true>['addTable'];
  /** With `handover`, leaves the backlog of subscriptions to the next process. */
  // oxlint-disable-next-line typescript/no-misused-promises -- as below
  close(options: CloseOptions | undefined): Promise<void>;
  /** Ends change streams, live queries and `waitFor`, and unlocks the log. All batches are already in the log. */
  // oxlint-disable-next-line typescript/no-misused-promises -- nothing is lost if the caller does not wait
  close(): Promise<void>;
}

/** The method of the stores that can be forked. */
export interface ForkMethod<S extends Tables, E extends Events = NoEvents> {
  /**
   * Makes a fork with other definitions, to rehearse a release. Rows are converted, upgrades run and projections are
   * rebuilt, as when a store is opened.
   *
   * With `tables`, it does not warn if you omit `upgrades` or `drop`.
   *
   * The fork then inherits none of `events`, `projections`, `effects`, `migrate`, `upgrades` and `drop`, so pass all
   * that the release has.
   *
   * @throws (rejects) also `DefinitionInvalid`, `SchemaIncompatible`, and errors for rows that do not fit
   */
  fork<
    const T extends Tables,
    F extends Events = NoEvents,
    const P extends readonly Projection[] = readonly [],
    C extends UncheckedCommands = NoCommands,
  >(
    options: ForkOptions &
      Omit<StoreOptions<T, F>, 'snapshot' | 'lineage' | 'clock'> & {
        readonly projections?: P;
        readonly commands?: CheckedCommands<C, T & TablesOf<P>, F>;
      },
  ): Promise<WithCommands<Fork<T & TablesOf<P>, F>, T & TablesOf<P>, F, C>>;
  /**
   * Creates an independent in-memory store that starts from a retained state of this one. Close the fork when you are
   * done. It also closes when this store erases values, is restored, or closes.
   *
   * @throws (rejects) `OffsetCompacted`, `OffsetInFuture`, `OffsetInvalid`, `LineageChanged`, `WaitAborted`,
   *   `StoreClosed`
   */
  fork(options?: ForkOptions): Promise<Fork<S, E>>;
}

/**
 * A store in memory whose history up to `origin` is that of its parent. It delivers no effects, and its clock stands
 * still until you advance it. Once it is closed, it cannot be read.
 *
 * A fork shares the row objects of its parent, but builds its own indexes. Close it when you are done.
 * `fork.effects.due()` lists what a store would deliver. Only the parent fires timers for real: once a fork has fired
 * one, its timers cannot be merged. A fork closes and loses its data when its parent closes, erases, is restored or has
 * to load its log again.
 */
export interface Fork<S extends Tables, E extends Events = NoEvents> extends Store<S, E, true> {
  /** The position in the parent at which the fork starts. */
  readonly origin: Position;
  /**
   * Moves the fork's clock forward. Each timer on the way fires at its own time, and rows expire.
   *
   * @throws (rejects) `OptionInvalid` for a time before that of the fork; `StoreClosed`
   */
  advanceTo(time: number | Date): Promise<FiredTimers>;
  /**
   * Writes the fork with its history to an empty log, such as `fileLog({ dir })`, for `openStore`. If that fails,
   * delete the folder, which may have only a part of the history.
   *
   * @throws (rejects) `LogNotEmpty`, `LogLocked`, `StoreClosed`
   */
  save(log: LogPlan): Promise<void>;
}

/** The kinds of writable stores. */
interface StoreOfKind<S extends Tables, E extends Events> {
  readonly memory: Store<S, E>;
  readonly fork: Store<S, E, true>;
  readonly durable: DurableStore<S, E>;
  readonly sync: SyncStore<S, E>;
}

/** The methods that change the schema, and return the store with updated table types. */
interface SchemaMethods<S extends Tables, E extends Events, K extends keyof StoreOfKind<S, E>> {
  /**
   * Adds an index to a table while the store is in use. It is built in time slices, and includes rows written in the
   * meantime. When it is complete, views of the present head and later can use it; older views throw `IndexNotYet`.
   *
   * A unique index is enforced only once it is complete. `stats().builds` shows the progress.
   *
   * Like `dropIndex` and `addTable`, it changes only this process, so put the change into your definitions, too.
   *
   * @returns this store, typed with the index
   * @throws (rejects) `UniqueViolation` with the primary keys of the rows that share a key; `MissingValue` or
   *   `KeyInvalid` if a row has no valid key; `DefinitionInvalid` if the index already exists; `WaitAborted`,
   *   `StoreClosed`, `NestedTransaction`. Nothing has changed then.
   */
  addIndex<N extends keyof S & string, I extends string, const D extends IndexSpec<RowOf<S[N]>>>(
    table: N & One<N>,
    name: I & NewName<I, keyof IndexesOf<S[N]> | 'primaryKey'>,
    definition: D,
    options?: AddIndexOptions,
  ): Promise<StoreOfKind<WithIndex<S, N, I, D>, E>[K]>;
  /**
   * Drops an index immediately, also for views of older offsets: using it then throws `IndexDropped`. Live queries that
   * read it run again. An index that a reference, `expires` or a projection needs cannot be dropped.
   *
   * @returns this store, typed without the index
   * @throws `IndexDropped`, `RangeInvalid` if it never existed, `StoreClosed`, `NestedTransaction`
   */
  dropIndex<N extends keyof S & string, I extends keyof IndexesOf<S[N]> & string>(
    table: N & One<N>,
    name: I & One<I>,
  ): StoreOfKind<WithoutIndex<S, N, I>, E>[K];
  /**
   * Adds a table. All views opened from then on have it; at older offsets it is empty. If the log already has rows for
   * it, they arrive in a batch of their own, and states before that can show them or lack them.
   *
   * @returns this store, typed with the table
   * @throws `DefinitionInvalid` if the table already exists, `StoreClosed`, `NestedTransaction`
   */
  addTable<N extends string, T extends Table>(
    name: N & NewName<N, keyof S>,
    definition: T,
  ): StoreOfKind<WithTable<S, N, T>, E>[K];
}

/** The commands of a store that has none. */
export type NoCommands = Readonly<Record<never, never>>;

/** The store `T`, with `run` if it has commands. A fork without definitions of its own has them too. */
export type WithCommands<T, S extends Tables, E extends Events, C> = [UncheckedCommands] extends [C]
  ? T
  : CommandMethods<S, E, C> & T;

/** What the option `commands` adds to a store. */
export interface CommandMethods<S extends Tables, E extends Events, C> extends RunMethod<C> {
  fork(options?: ForkOptions & { readonly tables?: undefined }): Promise<CommandMethods<S, E, C> & Fork<S, E>>;
}
