import type { Abort } from '../../platform/abort.js';
import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { Writers } from '../../projections/views/view-types.js';
import type {
  Appended,
  EmitterOf,
  NextIdOptions,
  Repeated,
  TransactOptions,
  Unchanged,
} from '../../txn/transaction-types.js';

/**
 * The `tx` that the body of `transactAsync` gets. A `Transaction` is also one, so functions that take this type can be
 * used by both kinds of bodies. It has no `at`: the time of the batch is that of its commit.
 */
export type AsyncTransaction<S extends Tables, E extends Events = NoEvents> = Writers<S> &
  AsyncTransactionTools &
  EmitterOf<E>;

/** Ids and random numbers for the body of `transactAsync`. */
export interface AsyncTransactionTools {
  /**
   * Returns the next number of a named sequence, starting at 1. It is taken at once, in a batch of its own, and never
   * returned again: if the transaction fails, the sequence has a gap.
   *
   * @param options `atLeast`: the lowest number to return
   */
  nextId(name: string, options?: NextIdOptions): number;
  /** Returns a random number in [0, 1), another one at each run of the body. */
  random(): number;
}

/** The body of `transactAsync`. It may run several times. */
export type AsyncBody<S extends Tables, A, E extends Events = NoEvents> = (
  tx: AsyncTransaction<S, E>,
) => Promise<A> | A;

/** Options of `transactAsync`: those of `transact`, and limits. */
export interface AsyncTransactOptions<S extends Tables = Tables> extends TransactOptions<S> {
  /**
   * How often the body may run again after a conflict (default: 10), and the longest wait before the first time
   * (default: 2 ms). The longest wait doubles each time, up to a second; the actual one is random.
   */
  readonly retry?: { readonly times?: number; readonly firstMs?: number };
  /** Ends the transaction with `WaitAborted`, for example after a time: `AbortSignal.timeout(5000)`. */
  readonly signal?: Abort;
  /**
   * Bytes of history that the transaction may keep beyond what the store retains, until it ends with `HistoryFull`.
   * Default: the `pinnedBytesMax` of the store.
   */
  readonly pinnedBytesMax?: number;
  /** The name of the transaction in `store.holders()` and in errors. Default: `transactAsync()`. */
  readonly label?: string;
}

export interface AsyncTransactMethod<S extends Tables, E extends Events> {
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
}
