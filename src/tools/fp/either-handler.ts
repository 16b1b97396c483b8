import type { either as E } from 'fp-ts';

import { countAsRejection, Rejection } from '../../commands/rejection.js';
import { messageOf } from '../../core/facade.js';
import { checkHandler, rightOrThrow } from './outcomes.js';

/**
 * Adapts a command handler that returns an `Either`. A `right` is the command's result. A `left` rejects the command
 * and rolls back its writes. It becomes the `data` of a `Rejection` with the code `Left`, so the caller receives it.
 * Of an `Error` with a string `_tag`, the caller receives the tag and the own fields, but not the message, stack or
 * cause. Any other `Error`, and a `Rejection` with your own code, counts as thrown.
 *
 * Adding this adapter to an existing command of `createFsm` also changes the outcomes of that command's stored entries
 * when they are applied again.
 *
 * @example
 * ```ts
 * import { either as E } from 'fp-ts';
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 * import { commandOn } from 'memoir/commands';
 * import { eitherHandler } from 'memoir/fp';
 * import { createFsm } from 'memoir/fsm';
 *
 * const tables = { seats: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };
 * const book = commandOn(tables)(
 *   t.number,
 *   eitherHandler((tx, id) => (id > 40 ? E.left('no such seat') : E.right(tx.seats.insert({ id })))),
 * );
 * const fsm = createFsm({ tables, commands: { book } });
 * console.log(fsm.apply({ index: 1, term: 1, data: fsm.encode('book', 41) }).status); // rejected
 * ```
 */
export function eitherHandler<Tx, I, Info, A>(
  handler: (tx: Tx, input: I, info: Info) => E.Either<unknown, A>,
): (tx: Tx, input: I, info: Info) => A {
  checkHandler(handler);
  return (tx, input, info) => rightOrThrow(handler(tx, input, info), errorOfLeft) as A;
}

/** The fields of an error that are meant for the operator, and not for the caller. */
const PRIVATE_FIELDS: ReadonlySet<string> = new Set(['message', 'stack', 'cause']);

/**
 * The code of the rejection that this function creates is always `Left`, because codes are stored, and must not come
 * from user data.
 */
export function errorOfLeft(left: unknown): Error {
  if (!(left instanceof Error)) return new Rejection('Left', messageOf(left), left);
  const { _tag } = left as { readonly _tag?: unknown };
  if (typeof _tag === 'string' && !(left instanceof Rejection)) {
    const fields = Object.entries(left).filter(([name]) => !PRIVATE_FIELDS.has(name));
    countAsRejection(left, new Rejection('Left', _tag, { _tag, ...Object.fromEntries(fields) }));
  }
  return left;
}
