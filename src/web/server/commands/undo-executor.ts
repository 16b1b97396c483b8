// Runs `memoir.undo` and `memoir.redo` on a store.
//
// - They run through `runOnce` like any command, so each takes at most one step from its stack.
// - Reading the log is a job of the scheduler, so a user has one such read at a time, and users take turns.

import type { AnyUndoOptions } from '../../../commands/command-types.js';
import { MemoirError, settled, type Steps } from '../../../core/facade.js';
import { COMMAND_STACKS, internalsOf, undoWork, type CommandStacks, type UndoRequest } from '../../../store/facade.js';
import { UNDO, type UndoInput } from '../../protocol/undo.js';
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
    begin(yield* settled(undoWork(this.#stacks, this.#options, undoRequestOf(job))));
    return yield* settled(started);
  }
}

export function undoRequestOf({ call, command, input }: Job): UndoRequest {
  return { user: call.user, stack: command.stack!, id: (input as UndoInput)?.id };
}
