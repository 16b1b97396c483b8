import type { ConsumerPosition } from '../../log/byte-log.js';
import type { IndexesOf, IndexSpec, RowOf, Table, Tables } from '../../codecs/definitions/table-types.js';
import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Consumption } from '../../features/consumers/consumer.js';
import type { Block, Policy } from '../../features/consumers/backpressure.js';
import type { Position } from '../../log/position.js';
import type { VerifiedSnapshot } from '../../features/snapshots/verified-snapshot.js';
import type { View } from '../../projections/queries/view-types.js';
import type { StoreEffects } from '../../features/effects/control-types.js';
import type { RestoreOptions } from './options.js';
import type { ReadableStore } from './readable-store.js';
import type { Rebuilding } from '../../features/projections/rebuild-types.js';
import type { AddIndexOptions } from '../../features/schema-changes/schema-changes.js';
import type {
  NewName,
  One,
  WithIndex,
  WithoutIndex,
  WithTable,
} from '../../features/schema-changes/schema-change-types.js';
import type { Consumed, ConsumeOptions } from '../../store/stream-options.js';
import type { AsyncBody, AsyncTransactOptions } from '../../features/async-transactions/async-types.js';
import type { FirstState } from '../../features/past-states/steps-types.js';
import type { EraseOptions, ErasedRow, ErasureReceipt } from '../../features/erasure/erasure-types.js';
import type { UndoOptions, Undone } from '../../features/undo/undo-types.js';
import type { Appended, Body, DryRun, Repeated, TransactOptions, Unchanged } from '../../txn/transaction-types.js';

/** The methods that all writable stores share. */
export interface AnyStore<S extends Tables, E extends Events = NoEvents> extends ReadableStore<S, E>, Rebuilding {
  /**
   * Runs a body like `transact`, returns what the transaction would have changed, and rolls it back. `tx.random()`
   * returns the same numbers as in a transaction with the same `id` and `meta`.
   */
  with<A>(body: Body<S, A, E>, options?: Pick<TransactOptions<S>, 'id' | 'meta'>): DryRun<S, A, E>;
  /**
   * Runs a body that may await as one transaction. Other writers never wait for it: it reads the state at its begin,
   * and its own writes. If anything that it has read through `tx` has changed at its commit, it runs again. So the
   * outcome is that of some order of all transactions. Keys and ranges without rows count as read, and so do unique
   * keys, the positions of event streams, and the tables of projections.
   *
   * A body may run several times, so what it does outside the store should bear repetition. What it reads or writes
   * through the store itself is not part of the transaction.
   *
   * @param body reads and writes through `tx`; if it throws, nothing is written, and the promise rejects with the error
   * @param options those of `transact`, and `retry`, `signal`, `pinnedBytesMax`; see {@link AsyncTransactOptions}
   * @returns the batch, once it is in the log
   * @throws (rejects) the errors of `transact`; `Conflict` with what has changed, if that happened in every run;
   *   `HistoryFull` if the transaction kept too much history; `WaitAborted`, `StoreClosed`
   *
   * @example
   * ```ts
   * import * as t from 'io-ts';
   * import { createStore, table } from 'memoir';
   *
   * const counters = table(t.strict({ id: t.string, n: t.Int }), { primaryKey: 'id' });
   * const store = createStore({ tables: { counters } });
   * store.transact((tx) => tx.counters.insert({ id: 'a', n: 0 }));
   * const add = (more: number) =>
   *   store.transactAsync(async (tx) => {
   *     const { n } = tx.counters.getOrThrow('a');
   *     const sum = await Promise.resolve(n + more); // stands for a call to another service
   *     return tx.counters.update('a', ({ id }) => ({ id, n: sum })).n;
   *   });
   * await Promise.all([add(1), add(10)]);
   * console.log(store.now().counters.get('a')?.n); // 11
   * ```
   */
  transactAsync<A>(
    body: AsyncBody<S, A, E>,
    options?: AsyncTransactOptions<S> & { readonly id?: undefined },
  ): Promise<Appended<S, A, E> | Unchanged<A>>;
  transactAsync<A>(
    body: AsyncBody<S, A, E>,
    options: AsyncTransactOptions<S>,
  ): Promise<Appended<S, A, E> | Unchanged<A> | Repeated<S, E>>;
  /** What the effects of the store have to do. Throws `OptionInvalid` if it has none. */
  readonly effects: StoreEffects;
  /**
   * Lets rows expire by the present time after the clock has jumped ahead by more than `clockJumpMax`. Until then, rows
   * expire as if it had not jumped. Call it when you have made sure that the date is right.
   */
  confirmClock(): void;
  /**
   * Erases a row, or fields of it, from the present state and the whole history, as a law may demand for the data of a
   * person: also from events, `meta`, ids, projections, and the files of the log. Transactions and followers go on
   * meanwhile.
   *
   * @param row the table and the primary key
   * @param options the new values of the erased fields, and more; see {@link EraseOptions}
   * @returns what was changed, and where old values may still be, once the log has no byte of them
   * @throws (rejects) `RowNotFound` if fields of a deleted row are to be erased; the errors of `transact`;
   *   `SchemaIncompatible` if a migration step would bring a value back, or if an older definition does not allow a new
   *   one; `Conflict` if the row keeps changing; `DefinitionInvalid` for wrong personal fields;
   *   `OptionInvalid` also if the log cannot be rewritten
   *
   * @example
   * ```ts
   * import * as t from 'io-ts';
   * import { createStore, table } from 'memoir';
   *
   * const customers = table(t.strict({ id: t.string, email: t.string }), { primaryKey: 'id' });
   * const store = createStore({ tables: { customers } });
   * store.transact((tx) => tx.customers.insert({ id: 'c1', email: 'ada@example.org' }));
   * const { batches } = await store.erase({ table: 'customers', key: 'c1' }, { fields: { email: 'erased' } });
   * console.log(batches, store.asOf(1).customers.get('c1')); // [ 1 ] { id: 'c1', email: 'erased' }
   * ```
   */
  erase<N extends keyof S & string>(row: ErasedRow<S, N>, options?: EraseOptions<S, N>): Promise<ErasureReceipt>;
  /**
   * Drops the batches before an offset. Those that an open view or a holding follower needs are dropped with the first
   * batch after it is closed.
   */
  compact(before: number | Position): void;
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

/** A store in memory: transactions are synchronous. */
export interface Store<S extends Tables, E extends Events = NoEvents> extends AnyStore<S, E>, Disposable {
  /**
   * Runs a body as one transaction. Its changes are committed together as one batch, or not at all.
   *
   * @param body reads and writes through `tx`, synchronously; if it throws, everything is rolled back, and the caller
   *   gets the error
   * @throws `Conflict`, `NestedTransaction`, `AsyncBody`, `HistoryFull`, `MetaInvalid`, `StoreClosed`, and any error of
   *   the body
   */
  transact<A>(
    body: Body<S, A, E>,
    options?: TransactOptions<S> & { readonly id?: undefined },
  ): Appended<S, A, E> | Unchanged<A>;
  transact<A>(body: Body<S, A, E>, options: TransactOptions<S>): Appended<S, A, E> | Unchanged<A> | Repeated<S, E>;
  /**
   * Undoes a batch with a new one, which gives its rows the values that they had before. To redo it, undo that batch.
   * Rows of projections are folded again. Sequences keep their numbers, and the id of the batch stays used.
   *
   * @param batch the offset of the batch
   * @param options `meta`, `id` and `expect` as for `transact`, and `compensate`; see {@link UndoOptions}
   * @returns the new batch, whose `meta.undoes` is the offset of the undone one
   * @throws `Conflict` with the `rows` that have changed since; `UniqueViolation` if a key has been taken since;
   *   `OffsetCompacted`, `OffsetInFuture`; `OptionInvalid` if the batch has events and `compensate` is missing; and the
   *   errors of `transact`
   */
  undo<A = undefined>(batch: number | Position, options?: UndoOptions<S, E, A>): Undone<S, E, A>;
  /**
   * Notifies subscribers once after several transactions. Each transaction is still a batch of its own, and readable at
   * once, but subscribers receive the batches only when `work` returns or throws. A live query then reruns once instead
   * of once per batch.
   *
   * @param work runs transactions, synchronously
   * @throws `NestedTransaction`, `StoreClosed`, and any error of `work`
   */
  together<A>(work: () => A): A;
  /**
   * Adds an index to a table while the store is in use. It is built in time slices, and includes rows written in the
   * meantime. When it is complete, views of the present head and later can use it; older views throw `IndexNotYet`.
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
  ): Promise<Store<WithIndex<S, N, I, D>, E>>;
  /**
   * Drops an index immediately, also for views of older offsets: using it then throws `IndexDropped`. Live queries that
   * read it run again.
   *
   * @returns this store, typed without the index
   * @throws `IndexDropped`, `RangeInvalid` if it never existed, `StoreClosed`, `NestedTransaction`
   */
  dropIndex<N extends keyof S & string, I extends keyof IndexesOf<S[N]> & string>(
    table: N & One<N>,
    name: I & One<I>,
  ): Store<WithoutIndex<S, N, I>, E>;
  /**
   * Adds an empty table. All views opened from then on have it; at older offsets it is empty.
   *
   * @returns this store, typed with the table
   * @throws `DefinitionInvalid` if the table already exists, `StoreClosed`, `NestedTransaction`
   */
  addTable<N extends string, T extends Table>(
    name: N & NewName<N, keyof S>,
    definition: T,
  ): Store<WithTable<S, N, T>, E>;
  /** Ends streams, live queries and `waitFor`. The store remains readable; writes throw `StoreClosed`. */
  close(): void;
}

/** A store with a durable log: a transaction resolves once the log has its batch. */
export interface DurableStore<S extends Tables, E extends Events = NoEvents> extends AnyStore<S, E>, AsyncDisposable {
  /**
   * Runs a body as one transaction, and resolves once the log has its batch. The body runs immediately, on a state that
   * includes all earlier transactions; only later transactions see its changes before they are in the log. Promises
   * settle in the order of the calls.
   *
   * @param body reads and writes through `tx`, synchronously; if it throws, everything is rolled back, and the promise
   *   rejects with the error
   * @throws (rejects) the errors of `transact` of a store in memory; `PendingFull`; `LogRefused` if the batch is
   *   certainly not in the log, `OutcomeUnknown` with its `id` if that is unknown, `Aborted` if an earlier transaction
   *   failed in one of these ways. After the last three, the store is read-only until it is opened again.
   */
  transact<A>(
    body: Body<S, A, E>,
    options?: TransactOptions<S> & { readonly id?: undefined },
  ): Promise<Appended<S, A, E> | Unchanged<A>>;
  transact<A>(
    body: Body<S, A, E>,
    options: TransactOptions<S>,
  ): Promise<Appended<S, A, E> | Unchanged<A> | Repeated<S, E>>;
  /**
   * Undoes a batch with a new one, which gives its rows the values that they had before. To redo it, undo that batch.
   * Rows of projections are folded again. Sequences keep their numbers, and the id of the batch stays used.
   *
   * @param batch the offset of the batch
   * @param options `meta`, `id` and `expect` as for `transact`, and `compensate`; see {@link UndoOptions}
   * @returns the new batch, whose `meta.undoes` is the offset of the undone one, once the log has it
   * @throws (rejects) `Conflict` with the `rows` that have changed since; `UniqueViolation` if a key has been taken
   *   since; `OffsetCompacted`, `OffsetInFuture`; `OptionInvalid` if the batch has events and `compensate` is missing;
   *   and the errors of `transact`
   */
  undo<A = undefined>(batch: number | Position, options?: UndoOptions<S, E, A>): Promise<Undone<S, E, A>>;
  /**
   * As on every store. With `from: 'log'`, it also searches batches that only the log outside the process still has,
   * from the first one on, and returns a promise. If that log has removed some already, the search begins at `floor`.
   */
  firstWhere(
    condition: (view: View<S>) => unknown,
    options: { readonly from: 'log' },
  ): Promise<FirstState<S, E> | undefined>;
  firstWhere(
    condition: (view: View<S>) => unknown,
    options?: { readonly from?: number | Position },
  ): FirstState<S, E> | undefined;
  /** As on every store, with one more policy: `{ block: n }` makes writers wait for the consumer. */
  consume<N extends keyof S & string, const P extends Policy | Block, M extends boolean = false>(
    handler: (item: Consumed<Pick<S, N>, E, P, M>) => unknown,
    options: ConsumeOptions<S, N, keyof E & string, P, M>,
  ): Consumption;
  /**
   * Saves a snapshot beside the log, so that the store opens faster, and drops batches that the log no longer needs.
   *
   * @returns the offset of the snapshot
   */
  saveSnapshot(): Promise<number>;
  /** The named followers whose positions are stored with the log. */
  consumers(): readonly ConsumerPosition[];
  /** Forgets a named follower, so that its batches can be removed. @throws (rejects) `OptionInvalid`, `StoreClosed` */
  removeConsumer(name: string): Promise<void>;
  /**
   * Adds an index to a table while the store is in use. It is built in time slices, and includes rows written in the
   * meantime. When it is complete, views of the present head and later can use it; older views throw `IndexNotYet`.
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
  ): Promise<DurableStore<WithIndex<S, N, I, D>, E>>;
  /**
   * Drops an index immediately, also for views of older offsets: using it then throws `IndexDropped`. Live queries that
   * read it run again.
   *
   * @returns this store, typed without the index
   * @throws `IndexDropped`, `RangeInvalid` if it never existed, `StoreClosed`, `NestedTransaction`
   */
  dropIndex<N extends keyof S & string, I extends keyof IndexesOf<S[N]> & string>(
    table: N & One<N>,
    name: I & One<I>,
  ): DurableStore<WithoutIndex<S, N, I>, E>;
  /**
   * Adds an empty table. All views opened from then on have it; at older offsets it is empty.
   *
   * @returns this store, typed with the table
   * @throws `DefinitionInvalid` if the table already exists, `StoreClosed`, `NestedTransaction`
   */
  addTable<N extends string, T extends Table>(
    name: N & NewName<N, keyof S>,
    definition: T,
  ): DurableStore<WithTable<S, N, T>, E>;
  /**
   * Waits until pending transactions are in the log, then ends streams, live queries and `waitFor`, and unlocks the
   * log. Before that, running handlers of effects have five seconds to finish, and one more after their `signal`.
   *
   * @throws (rejects) `LogRefused` or `OutcomeUnknown` if earlier writes may not be durable. The log is unlocked
   *   anyway.
   */
  close(): Promise<void>;
}

/** The view type of a store, as in `type Db = ViewOf<typeof store>`. */
export type ViewOf<X> = X extends ReadableStore<infer S, infer _> ? View<S> : never;
