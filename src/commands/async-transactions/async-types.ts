import type { Abort } from '../../platform/async/abort.js';
import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { Writers } from '../../engine/views/view-types.js';
import type {
  Appended,
  EmitterOf,
  NextIdOptions,
  Repeated,
  TransactOptions,
  Unchanged,
} from '../../txn/transaction-types.js';

/**
 * The `tx` argument of a `transactAsync` body. A `Transaction` is assignable to this type, so a function that takes it
 * works in both kinds of transaction. It has no `at`, because the batch gets its time only when it commits.
 */
export type AsyncTransaction<S extends Tables, E extends Events = NoEvents> = Writers<S> &
  AsyncTransactionTools &
  EmitterOf<E>;

/** Ids and random numbers for the body of `transactAsync`. */
export interface AsyncTransactionTools {
  /**
   * Returns the next number of a named sequence, starting at 1. The number is committed immediately, in a separate
   * batch, and is never reused: if the transaction fails, the sequence has a gap.
   *
   * @param options `atLeast`: the lowest number to return
   */
  nextId(name: string, options?: NextIdOptions): number;
  /** Returns a random number in [0, 1). When the body is retried, it gets different numbers. */
  random(): number;
}

/** The body of `transactAsync`. It may run several times. */
export type AsyncBody<S extends Tables, A, E extends Events = NoEvents> = (
  tx: AsyncTransaction<S, E>,
) => Promise<A> | A;

/** Options of `transactAsync`: those of `transact`, and limits. */
export interface AsyncTransactOptions<S extends Tables = Tables> extends TransactOptions<S> {
  /**
   * Retries after a conflict. `times`: the maximum number of retries (default: 10). `firstMs`: the maximum delay before
   * the first retry (default: 2 ms), which doubles with each retry, up to a second. The actual delay is random.
   */
  readonly retry?: { readonly times?: number; readonly firstMs?: number };
  /** Aborts the transaction, which then rejects with `WaitAborted`. For a timeout: `AbortSignal.timeout(5000)`. */
  readonly signal?: Abort;
  /**
   * The bytes of history that the transaction may pin beyond what the store retains. Above this limit, it rejects with
   * `HistoryFull`. Default: the store's `pinnedBytesMax`.
   */
  readonly pinnedBytesMax?: number;
  /** The name of the transaction in `store.holders()` and in errors. Default: `transactAsync()`. */
  readonly label?: string;
}

export interface AsyncTransactMethod<S extends Tables, E extends Events> {
  /**
   * Runs an async function as one serializable transaction, with optimistic concurrency control. The body reads the
   * state as of its start, plus its own writes, and never blocks other writers. If anything that it read through `tx`
   * has changed when it commits, the body is run again. Reads include missing keys, empty ranges, unique keys, the
   * positions of event streams, and the tables of projections.
   *
   * A query without a suitable index reads the whole table. `transactAsync` and the option `expect` detect a conflict
   * when another transaction changes anything that your query has read. Without an index, every concurrent write to the
   * table is therefore a conflict. Add an index.
   *
   * Because the body can run several times, its side effects should be safe to repeat. If the runtime has
   * `AsyncLocalStorage`, a read of the newest state through the store, instead of `tx`, throws `UntrackedRead`, and a
   * write through the store fails with `NestedTransaction`. That holds for all that the body starts, until the body has
   * settled. To commit separately on purpose, wrap the function in `AsyncLocalStorage.bind` outside the body.
   *
   * @param body reads and writes through `tx`; if it throws, nothing is written, and the promise rejects with the error
   * @param options those of `transact`, and `retry`, `signal`, `pinnedBytesMax`; see {@link AsyncTransactOptions}
   * @returns the batch, once it is in the log
   * @throws (rejects) the errors of `transact`; `Conflict`, which names what changed, if every attempt had a conflict;
   *   `HistoryFull` if the transaction pinned too much history; `WaitAborted`, `StoreClosed`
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
}
