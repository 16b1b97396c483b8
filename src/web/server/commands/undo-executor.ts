// Runs `memoir.undo` and `memoir.redo` on a store.
//
// 1. They run through `runOnce` like any command, so each takes at most one step from its stack.
// 2. `canUndo` runs first, in the same transaction, so a user without the right learns nothing about the rows.
// 3. A rejection drops its step, so that the next undo reaches the step below.
// 4. A conflict tells the caller only the name of the caller's own command.
// 5. Reading the log is a job of the scheduler, so a user has one such read at a time, and users take turns.

import type { AnyUndoOptions, UndoneCommand } from '../../../features/commands/command-types.js';
import { isRefusedWrite, Rejection } from '../../../features/commands/rejection.js';
import { checkStep, MemoirError, settled, type Steps, type Tables, type Transaction } from '../../../core/facade.js';
import {
  COMMAND_STACKS,
  internalsOf,
  type CommandStacks,
  type StackTop,
  type UndoStep,
} from '../../../store/facade.js';
import { UNDO, type UndoInput, type UndoResult } from '../../protocol/undo.js';
import type { Executed, Job, Work } from './executor.js';
import type { ServedCommand } from './served-command.js';
import type { StoreExecutor } from './store-executor.js';

interface Started {
  readonly executed: Promise<Executed>;
}

/** After this many transactions that found the stack changed, the answer is 503, and the client sends it again. */
const ATTEMPTS_MAX = 8;

export class UndoExecutor {
  readonly #stacks: CommandStacks;
  readonly #options: ReadonlyMap<string, AnyUndoOptions>;
  readonly #executor: StoreExecutor;

  /** Undefined if there can never be anything to undo. */
  static of(store: object, commands: Iterable<ServedCommand>, executor: StoreExecutor): UndoExecutor | undefined {
    const options = new Map<string, AnyUndoOptions>();
    for (const { name, undo } of commands) if (undo !== undefined) options.set(name, undo);
    if (options.size === 0) return undefined;
    const stacks = internalsOf(store)[COMMAND_STACKS]?.({ undoable: new Set(options.keys()), undo: UNDO });
    return stacks && new UndoExecutor(stacks, options, executor);
  }

  private constructor(stacks: CommandStacks, options: ReadonlyMap<string, AnyUndoOptions>, executor: StoreExecutor) {
    this.#stacks = stacks;
    this.#options = options;
    this.#executor = executor;
  }

  /** Runs an undo or redo, and retries if the stack changes meanwhile. @param job its command must have a `stack` */
  async execute(job: Job): Promise<Executed> {
    if (job.call.refusal !== undefined) return this.#executor.execute(job);
    for (let attempt = 1; ; attempt++) {
      try {
        const { executed } = await this.#start(job);
        return await executed;
      } catch (error) {
        if (attempt === ATTEMPTS_MAX || !(error instanceof MemoirError && error.code === 'Aborted')) throw error;
      }
    }
  }

  /** Starts the transaction before the user's next undo reads the stack, but does not wait for its commit. */
  #start(job: Job): Promise<Started> {
    const { context } = job.request;
    let begin!: (work: Work) => void;
    // A callback that is added here runs in the async context of the request, which the scheduler does not have.
    const started = new Promise<Work>((resolve) => (begin = resolve)).then((work) => {
      context.check();
      const executed = this.#executor.execute(job, work);
      // Avoid an unhandled rejection: if the request aborts from here on, nothing awaits `executed`.
      executed.catch(() => undefined);
      return { executed };
    });
    return context.run(this.#takeTurn(job, begin, started));
  }

  *#takeTurn(job: Job, begin: (work: Work) => void, started: Promise<Started>): Steps<Started> {
    const read = this.#stacks.top(String(job.call.user.id), job.command.stack!, (job.input as UndoInput)?.id);
    begin(yield* settled(read.then((top) => this.#workOf(job, top), failingWork)));
    return yield* settled(started);
  }

  #workOf(job: Job, top: StackTop): Work {
    const { step } = top;
    const run = (tx: Transaction<Tables>): UndoResult => {
      top.confirm();
      return step === undefined ? null : this.#undo(tx, job, step);
    };
    if (step === undefined) return { run };
    const { command, undoneMeta, skippedMeta } = step;
    return { run, acceptedMeta: undoneMeta, rejectedMeta: skippedMeta, explain: (error) => explain(error, command) };
  }

  #undo(tx: Transaction<Tables>, { command: { stack }, call: { user } }: Job, step: UndoStep): UndoResult {
    const { command } = step;
    const { canUndo, compensate } = this.#options.get(command)!;
    const withKind = (undone: object) => ({ ...undone, kind: stack }) as UndoneCommand<Tables>;
    step.undo(tx, {
      check(undone) {
        if (canUndo(tx, user, withKind(undone)) === true) return;
        throw new Rejection('UndoNotAllowed', `canUndo of ${command} has not returned true`, { command });
      },
      compensate: compensate && ((undone) => checkCompensated(tx, compensate(tx, user, withKind(undone)))),
    });
    return { command };
  }
}

/** Work that rethrows an error from reading the log, so that the executor treats it like an error of a handler. */
function failingWork(error: unknown): Work {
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
