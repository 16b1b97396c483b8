import { either as E } from 'fp-ts';

import {
  MemoirError,
  type Appended,
  type EventSchemas,
  type NoEvents,
  type Repeated,
  type Tables,
  type Transaction,
  type TransactOptions,
  type Unchanged,
} from '../../core/facade.js';
import { internalsOf, IS_ASYNC, type Store } from '../../store/facade.js';
import { leftOrThrow, rightOrThrow } from './outcomes.js';

/** The `right` value of a transaction: the result of `transact`. */
export type Transacted<S extends Tables, A, V extends EventSchemas = NoEvents> =
  | Appended<S, A, V>
  | Unchanged<A>
  | Repeated<S, V>;

/**
 * Like `transact`, but returns failures as values. The transaction is rolled back if the body returns `left` or throws;
 * a `MemoirError` is returned as `left`, and any other error is thrown.
 *
 * @param store a store whose transactions are synchronous; for others, use `transactTask`
 * @param body as for `transact`, but returns an `Either`
 * @param options as for `transact`
 * @returns `left` with the body's value or the `MemoirError`; `right` with the batch, whose `result` is the body's
 *   value
 *
 * @example
 * ```ts
 * import { either as E } from 'fp-ts';
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { tryTransact } from 'memoir/fp';
 *
 * const tasks = table(t.strict({ id: t.string }), { primaryKey: 'id' });
 * const store = createStore({ tables: { tasks } });
 * const outcome = tryTransact(store, (tx) => E.right(tx.tasks.getOrThrow('t9')));
 * console.log(E.isLeft(outcome) && outcome.left.code); // RowNotFound
 * ```
 */
export function tryTransact<S extends Tables, L, A, V extends EventSchemas = NoEvents>(
  store: Store<S, V, boolean>,
  body: (tx: Transaction<S, V>) => E.Either<L, A>,
  options: TransactOptions<S> = {},
): E.Either<L | MemoirError, Transacted<S, A, V>> {
  if (internalsOf(store)[IS_ASYNC] === true) {
    const message = 'tryTransact cannot wait for the log of this store, so nothing was written: use transactTask';
    return E.left(new MemoirError('OptionInvalid', message, { path: 'store' }));
  }
  try {
    return E.right(store.transact<never>((tx) => rightOrThrow(body(tx)) as never, options));
  } catch (error) {
    return leftOrThrow<L>(error);
  }
}
