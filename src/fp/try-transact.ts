import { either as E } from 'fp-ts';

import {
  MemoirError,
  type Appended,
  type EventSchemas,
  type NoEvents,
  type Repeated,
  type Store,
  type Tables,
  type TransactOptions,
  type Transaction,
  type Unchanged,
} from '../entries/index.js';

/** The `right` value of `tryTransact`: the result of `transact`. */
export type Transacted<S extends Tables, A, V extends EventSchemas = NoEvents> =
  | Appended<S, A, V>
  | Unchanged<A>
  | Repeated<S, V>;

/** Thrown to abort the transaction when the body returns `left`. */
class Left<E> extends Error {
  constructor(readonly left: E) {
    super('the body returned left');
  }
}

/**
 * Like `transact`, but returns failures as values. The transaction is rolled back if the body returns `left` or throws;
 * a `MemoirError` is returned as `left`, and any other error is thrown.
 *
 * @param store the store to write to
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
  store: Store<S, V>,
  body: (tx: Transaction<S, V>) => E.Either<L, A>,
  options: TransactOptions<S> = {},
): E.Either<L | MemoirError, Transacted<S, A, V>> {
  const unwrapped = (tx: Transaction<S, V>): never => {
    const outcome: unknown = body(tx);
    if (!isEither<L, A>(outcome)) return refuse(outcome) as never;
    if (E.isLeft(outcome)) throw new Left(outcome.left);
    return outcome.right as never;
  };
  try {
    return E.right(store.transact<never>(unwrapped, options));
  } catch (error) {
    if (error instanceof Left) return E.left(error.left as L);
    if (error instanceof MemoirError) return E.left(error);
    throw error;
  }
}

function isEither<L, A>(value: unknown): value is E.Either<L, A> {
  const tag = typeof value === 'object' && value !== null ? (value as { readonly _tag?: unknown })._tag : undefined;
  return tag === 'Left' || tag === 'Right';
}

/** Returns a promise, which `transact` refuses. @throws `OptionInvalid` for anything else */
function refuse(value: unknown): unknown {
  if (typeof (value as { readonly then?: unknown } | null | undefined)?.then === 'function') return value;
  throw new MemoirError('OptionInvalid', 'the body of tryTransact must return an Either: return right(…) or left(…)');
}
