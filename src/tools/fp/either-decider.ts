import { either as E } from 'fp-ts';

import { invalidDefinition, type Emitter, type EventSchemas } from '../../core/facade.js';
import {
  decideOn,
  decider,
  type AnyFact,
  type Decided,
  type DecideOptions,
  type Decider,
  type FactOf,
} from '../../store/facade.js';
import { errorOfLeft } from './either-handler.js';
import { Left, rightOrThrow } from './outcomes.js';

/** The result of `eitherDecider`: a decider that rejects commands with values of the type `L`. */
export interface EitherDecider<S, C, F extends AnyFact, L> extends Decider<S, C, F> {
  /** The original `decide`, which returns a rejection instead of throwing it. */
  readonly tryDecide: (command: C, state: S) => E.Either<L, F | readonly F[]>;
}

/**
 * Defines a decider whose `decide` returns an `Either`. `tryDecideOn` returns its `left`. In `decideOn` and
 * `specificationOf`, a `left` is thrown as {@link eitherHandler} describes, so it rejects the surrounding command.
 *
 * @throws `DefinitionInvalid` if `initialState`, `evolve` or `decide` is not a function
 *
 * @example
 * ```ts
 * import { either as E } from 'fp-ts';
 * import * as t from 'io-ts';
 * import { createStore, decideOn, type FactOf } from 'memoir';
 * import { eitherDecider } from 'memoir/fp';
 *
 * const events = { Opened: t.strict({ by: t.string }) };
 * const door = eitherDecider({
 *   initialState: () => false,
 *   evolve: (_isOpen: boolean, _event: FactOf<typeof events>) => true,
 *   decide: (by: string, isOpen) => (isOpen ? E.left('already open') : E.right({ type: 'Opened', data: { by } })),
 * });
 * const store = createStore({ events });
 * console.log(store.transact((tx) => decideOn(tx, 'door-1', door, 'ada')).result.state); // true
 * ```
 */
export function eitherDecider<S, C, F extends AnyFact, L>(definition: {
  readonly initialState: () => S;
  readonly evolve: (state: S, event: F) => S;
  readonly decide: (command: C, state: S) => E.Either<L, NoInfer<F> | readonly NoInfer<F>[]>;
}): EitherDecider<S, C, F, L> {
  decider(definition as never); // checks the three functions
  return {
    initialState: () => definition.initialState(),
    evolve: (state, event) => definition.evolve(state, event),
    decide: (command, state) => rightOrThrow(definition.decide(command, state), errorOfLeft) as F,
    tryDecide: (command, state) => definition.decide(command, state),
  };
}

/**
 * Like `decideOn`, but returns the `left` of an {@link eitherDecider}, and then emits nothing. Return the result from
 * the body of `tryTransact`, `transactTask` or `eitherHandler`, so that other writes are rolled back, too.
 *
 * @throws the other errors of `decideOn`, such as `Conflict`
 *
 * @example
 * ```ts
 * import { either as E } from 'fp-ts';
 * import * as t from 'io-ts';
 * import { createStore, type FactOf } from 'memoir';
 * import { eitherDecider, tryDecideOn, tryTransact } from 'memoir/fp';
 *
 * const events = { Opened: t.strict({ by: t.string }) };
 * const door = eitherDecider({
 *   initialState: () => false,
 *   evolve: (_isOpen: boolean, _event: FactOf<typeof events>) => true,
 *   decide: (by: string, isOpen) => (isOpen ? E.left('already open') : E.right({ type: 'Opened', data: { by } })),
 * });
 * const store = createStore({ events });
 * const open = () => tryTransact(store, (tx) => tryDecideOn(tx, 'door-1', door, 'ada'));
 * console.log(open()._tag, open()); // Right { _tag: 'Left', left: 'already open' }
 * ```
 */
export function tryDecideOn<V extends EventSchemas, S, C, F extends FactOf<V>, L>(
  tx: Emitter<V>,
  stream: string,
  by: EitherDecider<S, C, F, L>,
  command: C,
  options?: DecideOptions<S>,
): E.Either<L, Decided<S, V>> {
  if (typeof by.tryDecide !== 'function') throw invalidDefinition('decider', 'must be made by eitherDecider');
  const decide = (given: C, state: S): F => rightOrThrow(by.tryDecide(given, state)) as F;
  try {
    return E.right(decideOn<V, S, C, F>(tx, stream, { ...by, decide }, command, options));
  } catch (error) {
    if (error instanceof Left) return E.left(error.left as L);
    throw error;
  }
}
