// What `memoir.undo` and `memoir.redo` do in their transactions.
//
// - `canUndo` runs first, in the same transaction, so a user without the right learns nothing about the rows.
// - A rejection drops its step, so that the next undo reaches the step below.
// - A conflict tells the caller only the name of the caller's own command.

import type { Tables } from '../../codecs/definitions/table-types.js';
import { MemoirError } from '../../platform/errors.js';
import { checkStep } from '../../txn/body-result.js';
import type { Transaction } from '../../txn/transaction-types.js';
import type { AnyUndoOptions, UndoneCommand } from '../../commands/command-types.js';
import type { CallWork } from '../../commands/execute-call.js';
import { isRefusedWrite, Rejection } from '../../commands/rejection.js';
import type { User } from '../../commands/sessions/caller.js';
import type { CommandStacks, StackTop, UndoStep } from './command-stacks.js';

export interface UndoRequest {
  readonly user: User;
  readonly stack: 'undo' | 'redo';
  /** If given, only the step of the command with this id counts. */
  readonly id: string | undefined;
}

/**
 * Reads the user's stack. The work throws `Aborted` if that has changed by the time of its transaction. It also throws
 * an error of the read, which so counts like that of a handler.
 *
 * @param options by command
 */
export function undoWork(
  stacks: CommandStacks,
  options: ReadonlyMap<string, AnyUndoOptions>,
  request: UndoRequest,
): Promise<CallWork> {
  const { user, stack, id } = request;
  return stacks.top(String(user.id), stack, id).then((top) => workOf(top, options, request), failingWork);
}

function workOf(top: StackTop, options: ReadonlyMap<string, AnyUndoOptions>, request: UndoRequest): CallWork {
  const { step } = top;
  const run: CallWork['run'] = (tx) => {
    top.confirm();
    if (step === undefined) return null;
    undoStep(tx, step, options.get(step.command)!, request);
    return { command: step.command };
  };
  if (step === undefined) return { run };
  const { command, undoneMeta, skippedMeta } = step;
  return { run, acceptedMeta: undoneMeta, rejectedMeta: skippedMeta, explain: (error) => explain(error, command) };
}

function undoStep(tx: Transaction<Tables>, step: UndoStep, options: AnyUndoOptions, { user, stack }: UndoRequest) {
  const { command } = step;
  const { canUndo, compensate } = options;
  const withKind = (undone: object) => ({ ...undone, kind: stack }) as UndoneCommand<Tables>;
  step.undo(tx, {
    check(undone) {
      if (canUndo(tx, user, withKind(undone)) === true) return;
      throw new Rejection('UndoNotAllowed', `canUndo of ${command} has not returned true`, { command });
    },
    compensate: compensate && ((undone) => checkCompensated(tx, compensate(tx, user, withKind(undone)))),
  });
}

function failingWork(error: unknown): CallWork {
  const run = (): never => {
    throw error;
  };
  return { run, explain };
}

function checkCompensated(tx: object, result: unknown): void {
  checkStep(tx, 'compensate', result);
  if (!(result instanceof Promise)) return;
  // Avoid an unhandled rejection: the async function will fail, because its transaction has ended by then.
  result.catch(() => undefined);
  throw new MemoirError('AsyncBody', 'compensate must be synchronous, but returned a promise');
}

function explain(error: unknown, command?: string): unknown {
  if (isRefusedWrite(error)) return new Rejection('Conflict', 'later writes are in the way', command && { command });
  // Reject the undo instead of waiting for a newer release: after a rollback, that would block the client's queue.
  if (error instanceof MemoirError && error.reason === 'ReleaseTooOld') return new Rejection(error.code, error.message);
  return error;
}
