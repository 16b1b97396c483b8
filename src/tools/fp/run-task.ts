import { either as E, type taskEither as TE } from 'fp-ts';

import type { Client } from '../../web/client/client-types.js';
import { Rejection } from '../../commands/rejection.js';
import type { AnswerOf, InputOf } from '../../commands/command-types.js';
import type { MemoirError, Tables } from '../../core/facade.js';
import { leftOrThrow, taskOf } from './outcomes.js';

/**
 * A client's `run` as a `TaskEither`. Each run of the task sends a new command.
 *
 * @returns `left` with the server's `Rejection` or the client's `MemoirError`; `right` with the server's result
 *
 * @example
 * ```ts
 * import { either as E } from 'fp-ts';
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 * import { connect } from 'memoir/client';
 * import { commandOn } from 'memoir/commands';
 * import { runTask } from 'memoir/fp';
 *
 * const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const add = commandOn(tables)(t.string, (tx, id) => tx.tasks.insert({ id }));
 * const client = connect({ url: '/api', tables, commands: { add }, user: { id: 'ann' } });
 * const outcome = await runTask(client, 'add', 't1')();
 * if (E.isLeft(outcome)) console.error(outcome.left.code);
 * ```
 */
export function runTask<S extends Tables, C, N extends keyof C & string>(
  client: Client<S, C>,
  name: N,
  input: InputOf<C[N]>,
): TE.TaskEither<Rejection | MemoirError, AnswerOf<Pick<C, N>>> {
  return taskOf<Rejection, AnswerOf<Pick<C, N>>>(
    () => client.run(name, input),
    (error) => (error instanceof Rejection ? E.left(error) : leftOrThrow<never>(error)),
  );
}
