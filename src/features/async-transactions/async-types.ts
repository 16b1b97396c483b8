import type { Abort } from '../../platform/abort.js';
import type { Events, NoEvents } from '../../codecs/definitions/event-types.js';
import type { Tables } from '../../codecs/definitions/table-types.js';
import type { Writers } from '../../projections/queries/view-types.js';
import type { EmitterOf, NextIdOptions, TransactOptions } from '../../txn/transaction-types.js';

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
