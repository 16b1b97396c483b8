import type { Steps } from '../../../core/facade.js';
import type { RequestContext } from '../request-context.js';
import type { CommandTurns } from './command-turns.js';

/** What the jobs of one request share. */
export class CommandRequest {
  /** Whether the store has caught up with its log since the request arrived. */
  hasSynced = false;
  /** The next job starts only when this has resolved. */
  barrier: Promise<void> | undefined;
  readonly #turns: CommandTurns;
  readonly #closed: AbortSignal;

  constructor(
    readonly context: RequestContext,
    turns: CommandTurns,
    closed: AbortSignal,
  ) {
    this.#turns = turns;
    this.#closed = closed;
  }

  /**
   * Runs steps in the user's turns: at once, unless the user has used up a slice. They yield wherever they can pause.
   * They may also yield a promise, and are resumed with its value.
   */
  async run(steps: Steps<void>): Promise<void> {
    const { userId } = this.context;
    const proceed = () => steps.next();
    let resume = proceed;
    for (;;) {
      const pause = this.#turns.pauseOf(userId);
      // A request that has aborted starts nothing more. It must not wait, since its inputs are no longer charged.
      if (pause !== undefined && !this.context.isAborted) {
        await this.#untilAbort(pause);
        continue;
      }
      const { done, value } = this.#turns.spend(userId, resume);
      if (done === true) return;
      resume = proceed;
      if (value instanceof Promise)
        resume = await value.then(
          (result) => () => steps.next(result),
          (error: unknown) => () => steps.throw(error),
        );
    }
  }

  /** Like `run`, but no further job starts until the steps have ended, and none at all if they fail. */
  async runBeforeNextJob(steps: Steps<void>): Promise<void> {
    const running = this.run(steps);
    this.barrier = running;
    await running;
    if (this.barrier === running) this.barrier = undefined;
  }

  #untilAbort(pause: Promise<void>): Promise<void> {
    return new Promise((resolve) => {
      const stopListening = this.context.onAbort(() => resolve());
      void pause.then(stopListening).then(resolve);
    });
  }

  /** Call with the time that a schema has taken to refuse an input. */
  noteInvalid(ms: number): void {
    this.#turns.delayAfterInvalid(this.context.userId, ms, this.#closed);
  }
}
