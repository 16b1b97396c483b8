import type { either as E, taskEither as TE } from 'fp-ts';

import {
  MemoirError,
  type Appended,
  type EventSchemas,
  type NoEvents,
  type Tables,
  type Transaction,
  type TransactOptions,
  type Unchanged,
} from '../../core/facade.js';
import type { AnyStore, AsyncTransaction, AsyncTransactOptions, DurableStore, Store } from '../../store/facade.js';
import { rightOrThrow, taskOf } from './outcomes.js';
import type { Transacted } from './try-transact.js';

/**
 * `transact` as a `TaskEither`, for any store that can write. Each run is one transaction. It is rolled back
 * if the body returns `left` or throws; a `MemoirError` becomes `left`, and any other error rejects the task.
 *
 * @param store the store to write to
 * @param body as for `transact`, but returns an `Either`
 * @param options as for `transact`
 * @returns `left` with the body's value or the `MemoirError`; `right` with the batch, once it is in the log
 *
 * @example
 * ```ts
 * import { either as E } from 'fp-ts';
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { transactTask } from 'memoir/fp';
 *
 * const store = createStore({ tables: { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
 * const add = transactTask(store, (tx) => E.right(tx.tasks.insert({ id: 't1' })));
 * console.log(E.isRight(await add()), E.isRight(await add())); // true false
 * ```
 */
export function transactTask<S extends Tables, L, A, V extends EventSchemas = NoEvents>(
  store: Store<S, V, boolean> | DurableStore<S, V>,
  body: (tx: Transaction<S, V>) => E.Either<L, A>,
  options?: TransactOptions<S> & { readonly id?: undefined },
): TE.TaskEither<L | MemoirError, Appended<S, A, V> | Unchanged<A>>;
export function transactTask<S extends Tables, L, A, V extends EventSchemas = NoEvents>(
  store: Store<S, V, boolean> | DurableStore<S, V>,
  body: (tx: Transaction<S, V>) => E.Either<L, A>,
  options?: TransactOptions<S>,
): TE.TaskEither<L | MemoirError, Transacted<S, A, V>>;
export function transactTask<S extends Tables, L, A, V extends EventSchemas = NoEvents>(
  store: Store<S, V, boolean> | DurableStore<S, V>,
  body: (tx: Transaction<S, V>) => E.Either<L, A>,
  options: TransactOptions<S> = {},
): TE.TaskEither<L | MemoirError, Transacted<S, A, V>> {
  const unwrapped = (tx: Transaction<S, V>): never => rightOrThrow(body(tx)) as never;
  // The compiler cannot call a union of overloaded methods.
  return taskOf<L, Transacted<S, A, V>>(() => (store as DurableStore<S, V>).transact<never>(unwrapped, options));
}

/**
 * `transactAsync` as a `TaskEither`. Failures are treated as by {@link transactTask}.
 *
 * @param store the store to write to
 * @param body as for `transactAsync`, but returns a `TaskEither`; it is called again after a conflict
 * @param options as for `transactAsync`
 * @returns `left` with the body's value or the `MemoirError`; `right` with the batch, once it is in the log
 *
 * @example
 * ```ts
 * import { either as E, function as F, taskEither as TE } from 'fp-ts';
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { transactAsyncTask } from 'memoir/fp';
 *
 * const store = createStore({ tables: { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) } });
 * const fetchId = TE.right('t1'); // in a real program, a call to another service
 * const add = transactAsyncTask(store, (tx) => F.pipe(fetchId, TE.map((id) => tx.tasks.insert({ id }))));
 * console.log(E.isRight(await add()), store.now().tasks.size); // true 1
 * ```
 */
export function transactAsyncTask<S extends Tables, L, A, V extends EventSchemas = NoEvents>(
  store: AnyStore<S, V>,
  body: (tx: AsyncTransaction<S, V>) => TE.TaskEither<L, A>,
  options?: AsyncTransactOptions<S> & { readonly id?: undefined },
): TE.TaskEither<L | MemoirError, Appended<S, A, V> | Unchanged<A>>;
export function transactAsyncTask<S extends Tables, L, A, V extends EventSchemas = NoEvents>(
  store: AnyStore<S, V>,
  body: (tx: AsyncTransaction<S, V>) => TE.TaskEither<L, A>,
  options?: AsyncTransactOptions<S>,
): TE.TaskEither<L | MemoirError, Transacted<S, A, V>>;
export function transactAsyncTask<S extends Tables, L, A, V extends EventSchemas = NoEvents>(
  store: AnyStore<S, V>,
  body: (tx: AsyncTransaction<S, V>) => TE.TaskEither<L, A>,
  options: AsyncTransactOptions<S> = {},
): TE.TaskEither<L | MemoirError, Transacted<S, A, V>> {
  const unwrapped = async (tx: AsyncTransaction<S, V>): Promise<A> => {
    const task = body(tx);
    if (typeof task === 'function') return rightOrThrow(await task()) as A;
    // The promise of an async body must not reject unhandled.
    Promise.resolve(task).catch(() => undefined);
    throw new MemoirError('OptionInvalid', 'the body must return a TaskEither, such as (tx) => async () => right(…)');
  };
  return taskOf<L, Transacted<S, A, V>>(() => store.transactAsync(unwrapped, options));
}
