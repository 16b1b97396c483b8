// Converts between the values of fp-ts and the exceptions by which a transaction is rolled back.
import { either as E, type taskEither as TE } from 'fp-ts';

import { invalidDefinition, MemoirError, show } from '../../core/facade.js';

/** Thrown to abort the transaction when the body returns `left`. */
export class Left<L> extends Error {
  constructor(readonly left: L) {
    super('the body returned left');
  }
}

/** The value of a body's `right`. @throws the error for a `left`; `OptionInvalid` if it has returned no `Either` */
export function rightOrThrow(outcome: unknown, toError = (left: unknown): Error => new Left(left)): unknown {
  const given = outcome as (E.Either<unknown, unknown> & { readonly then?: unknown }) | null | undefined;
  // `transact` refuses a promise with an error of its own.
  if (typeof given?.then === 'function') return given;
  if (given?._tag === 'Right') return given.right;
  if (given?._tag === 'Left') throw toError(given.left);
  throw new MemoirError('OptionInvalid', 'the body must return an Either: return right(…) or left(…)');
}

/** The `left` for an expected failure. @throws any other error */
export function leftOrThrow<L>(error: unknown): E.Either<L | MemoirError, never> {
  if (error instanceof Left) return E.left(error.left as L);
  if (error instanceof MemoirError) return E.left(error);
  throw error;
}

/** A task that calls `work` each time it runs. @param toLeft throws the errors that are not expected */
export function taskOf<L, A>(
  work: () => A | Promise<A>,
  toLeft: (error: unknown) => E.Either<L | MemoirError, never> = leftOrThrow<L>,
): TE.TaskEither<L | MemoirError, A> {
  return async () => {
    try {
      return E.right(await work());
    } catch (error) {
      return toLeft(error);
    }
  };
}

/** Checks that a handler is a function, which nothing can check once it is wrapped. @throws `DefinitionInvalid` */
export function checkHandler(handler: unknown): void {
  if (typeof handler !== 'function') throw invalidDefinition('handler', `must be a function, got ${show(handler)}`);
}
