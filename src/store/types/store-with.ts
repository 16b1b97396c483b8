import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { Outcome } from '../../core/store-types.js';
import type { AsyncBody, AsyncTransactOptions } from '../../commands/async-transactions/async-types.js';
import type { UndoableResult, Undone, UndoOptions } from '../../corrections/undo/undo-types.js';
import type { Batch } from '../../log/batch.js';
import type { Position } from '../../log/position.js';
import type { Appended, Body, Repeated, Transaction, TransactOptions, Unchanged } from '../../txn/transaction-types.js';
import type { ReadableStore } from './readable-store.js';

type Reads = 'lineage' | 'head' | 'retainedFrom' | 'now' | 'asOf' | 'read' | 'history' | 'live' | 'snapshotThenFollow';

/** The result of a transaction without an id. Its batch can have changes of any table, such as a projection's. */
type Transacted<A> = Appended<Tables, A, Events> | Unchanged<A>;

/**
 * A store that has at least these tables. Use it for the parameter of a function that should also take
 * a store with projections, `sessionTables()` or other tables. `Store<typeof tables>` does not take those, because it
 * promises that its batches have only the changes of `tables`.
 *
 * To emit events, pass all event types of the store as `E`, since a stream can have any of them.
 *
 * It has the reads of states, the transactions and `undo`. `transact`, `asOf` and `history` return promises if
 * `IsAsync` is true, as on a stored log. By default, both kinds of store fit, so await the result.
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table, type StoreWith } from 'memoir';
 * import { count, groupBy } from 'memoir/folds';
 *
 * const tables = { orders: table(t.strict({ id: t.string, customer: t.string }), { primaryKey: 'id' }) };
 * async function place(store: StoreWith<typeof tables>, id: string): Promise<void> {
 *   await store.transact((tx) => tx.orders.insert({ id, customer: 'ada' }));
 * }
 *
 * const totals = groupBy({ name: 'totals', of: tables, by: ['customer'], measures: { orders: count() } });
 * const store = createStore({ tables, projections: [totals] });
 * await place(store, 'o1');
 * console.log(store.now().totals.size); // 1
 * ```
 */
export interface StoreWith<
  S extends Tables,
  E extends Events = NoEvents,
  IsAsync extends boolean = boolean,
> extends Pick<ReadableStore<S, E, Date, IsAsync>, Reads> {
  /** Runs a transaction, as on any store. The rows in its `changes` have no types. */
  transact<A>(
    body: Body<S, A, E>,
    options?: TransactOptions<S> & { readonly id?: undefined },
  ): Outcome<IsAsync, Transacted<A>>;
  /** With an id, the transaction may be a repetition. */
  transact<A>(
    body: Body<S, A, E>,
    options: TransactOptions<S>,
  ): Outcome<IsAsync, Transacted<A> | Repeated<Tables, Events>>;
  /** Runs an asynchronous transaction, as on any store. The rows in its `changes` have no types. */
  transactAsync<A>(
    body: AsyncBody<S, A, E>,
    options?: AsyncTransactOptions<S> & { readonly id?: undefined },
  ): Promise<Transacted<A>>;
  /** With an id, the transaction may be a repetition. */
  transactAsync<A>(
    body: AsyncBody<S, A, E>,
    options: AsyncTransactOptions<S>,
  ): Promise<Transacted<A> | Repeated<Tables, Events>>;
  /** Undoes a transaction, as on any store. The rows in the `changes` of both batches have no types. */
  undo<A = undefined>(
    result: UndoableResult,
    options?: UndoOptionsWith<S, E, A>,
  ): Outcome<IsAsync, Undone<Tables, Events, A> | Unchanged<undefined>>;
  /** Undoes the batch at an offset. */
  undo<A = undefined>(
    batch: number | Position,
    options?: UndoOptionsWith<S, E, A>,
  ): Outcome<IsAsync, Undone<Tables, Events, A>>;
}

/** A mapped type, since TypeScript would compare the tables of two `Batch` types, and find them different. */
type UntypedBatch = Omit<Batch<Tables, Events>, never>;

/** The options of `undo` that need no types of other tables. */
interface UndoOptionsWith<S extends Tables, E extends Events, A> extends Pick<
  UndoOptions<S, E>,
  'meta' | 'id' | 'expect' | 'merge'
> {
  readonly compensate?: (tx: Transaction<S, E>, batch: UntypedBatch) => A extends PromiseLike<unknown> ? never : A;
}
