// Runs commands that may need events which only a shared log has.
//
// Invariants:
// - A run that has missed events is undone, even if its handler has caught the error. It runs again after their load.
// - Until then, the later commands of its request do not start. Other requests do not wait.
// - A load that fails is not an outcome: the client sends the command again.
// - Events count as the user's memory from their load until the command has its outcome. A user has one load at a time.

import { MemoirError, unlessAborted, type Steps } from '../../../core/facade.js';
import { internalsOf, OLD_EVENTS, type OldData } from '../../../store/facade.js';
import { ProblemError } from '../http/problems.js';
import type { RequestContext } from '../request-context.js';
import type { Charge } from '../resources/memory-account.js';
import type { CommandRequest } from './command-request.js';
import type { Executed, Work } from './executor.js';

/** Runs work in a transaction, and stores its outcome, unless it throws `Aborted`. */
type Commit = (work: Work) => Promise<Executed>;

interface Attempt {
  /** The event streams that the handler has tried to read, but whose events were not loaded. */
  readonly missing: ReadonlySet<string>;
  readonly executed: Promise<Executed>;
}

export class EventLoader {
  readonly #store: object;
  readonly #onError: (error: unknown) => void;
  /** By user: resolves when all loads that were asked for have ended. */
  readonly #queues = new Map<string, Promise<unknown>>();

  constructor(store: object, onError: (error: unknown) => void) {
    this.#store = store;
    this.#onError = onError;
  }

  execute(request: CommandRequest, work: Work, commit: Commit): Promise<Executed> {
    const events = internalsOf(this.#store)[OLD_EVENTS]?.();
    if (events === undefined) return commit(work);
    return this.#untilComplete(request, events, () => startAttempt(events, work, commit));
  }

  async #untilComplete(request: CommandRequest, events: OldData, start: () => Attempt): Promise<Executed> {
    const { context } = request;
    let attempt = start();
    let charge: Charge | undefined;

    const load = (stream: string) => this.#enqueue(context, () => this.#load(stream, events, context, charge!));
    function* loadAndRestart(): Steps<void> {
      charge ??= context.charge();
      while (attempt.missing.size > 0) {
        for (const stream of attempt.missing) yield load(stream);
        context.check();
        attempt = start();
      }
    }

    try {
      for (;;) {
        if (attempt.missing.size > 0) await request.runBeforeNextJob(loadAndRestart());
        try {
          return await attempt.executed;
        } catch (error) {
          // The handler runs again after the writes of another process, and may miss events only then.
          if (attempt.missing.size === 0) throw error;
        }
      }
    } finally {
      charge?.release();
      events.release();
    }
  }

  /** Starts a load after the user's earlier ones. It rejects as soon as the request aborts. */
  #enqueue(context: RequestContext, load: () => Promise<void>): Promise<void> {
    context.check();
    const { userId, signal } = context;
    const earlier = this.#queues.get(userId) ?? Promise.resolve();
    const loaded = unlessAborted(earlier.then(load), signal, () => signal.reason as Error);
    const ended = Promise.allSettled([earlier, loaded]).finally(() => {
      if (this.#queues.get(userId) === ended) this.#queues.delete(userId);
    });
    this.#queues.set(userId, ended);
    return loaded;
  }

  async #load(stream: string, events: OldData, context: RequestContext, charge: Charge): Promise<void> {
    try {
      await events.load(stream, context.signal, (bytes) => charge.resize(bytes));
    } catch (error) {
      context.check();
      if (error instanceof ProblemError) throw error;
      const code = error instanceof MemoirError ? error.code : 'LogRefused';
      // The store was restored. Let the handler run again, to find out which events it needs now.
      if (code === 'LineageChanged') return;
      if (code !== 'StoreClosed') this.#onError(error);
      const detail = 'the events that a command needs could not be loaded: send it again';
      throw new ProblemError(503, { code, detail, retryAfter: 1 });
    }
  }
}

function startAttempt(events: OldData, work: Work, commit: Commit): Attempt {
  const missing = new Set<string>();
  const run: Work['run'] = (tx) => {
    events.provide(tx, missing);
    return work.run(tx);
  };
  const executed = commit({ ...work, run });
  // Avoid an unhandled rejection: nothing awaits an attempt that is already known to lack events.
  executed.catch(() => undefined);
  return { missing, executed };
}
