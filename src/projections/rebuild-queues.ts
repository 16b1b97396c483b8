// Holds the commands that need a projection while it is being rebuilt.
//
// Invariants:
// - While a projection is stale, the commands of one caller take turns. Other callers do not wait for them.
// - Each call of `store.run` or `node.run` is a caller of its own, since it may serve any request of the program.
// - A command that reads a stale table stores nothing, keeps its turn until the swap, and runs again.
// - A command that has not run within its timeout fails with `ProjectionStale`, and never runs later.
// - That timeout limits only the wait. An attempt that has begun ends with its own outcome.

import { Cancellation, onAbort, type Abort } from '../platform/async/abort.js';
import { MemoirError } from '../platform/errors.js';
import { startTimer } from '../platform/platform.js';
import { staleProjectionOf } from './past/refusals.js';
import type { ProjectionGuard } from './projection-guard.js';

/** How long a command waits by default, in ms. */
const TIMEOUT_MS = 10_000;

/** See `RebuildStatus`. */
interface Rebuilds {
  readonly hasStale: boolean;
  readonly stale: readonly string[];
  waitFor(projection: string, signal: Abort): Promise<unknown>;
}

/** Runs a command once. Its turn ends when it settles, or earlier if it knows that it has read no stale table. */
type Attempt<A> = (endTurn?: () => void) => Promise<A>;

/** They are read only if a command may have to wait. */
interface WaitLimits {
  readonly signal?: Abort | undefined;
  readonly timeoutMs?: number | undefined;
}

/** Runs the handler of a command, inside its transaction. */
export type GuardHandler = <A>(handler: () => A) => A;

/** The id of a served command's user, or an object that stands for a single call. */
type Caller = string | object;

/** Runs a command on a store. Each attempt must call its handler through `guard`. */
export type RunAfterRebuilds = <A>(
  caller: Caller,
  attempt: (guard: GuardHandler) => Promise<A>,
  limits: WaitLimits,
) => Promise<A>;

/** On a store, a turn ends with the handler, so that the commands of one caller still share a commit. */
export function runAfterRebuilds(rebuilds: Rebuilds, projectionGuard: ProjectionGuard): RunAfterRebuilds {
  const queues = new RebuildQueues(rebuilds);
  const guardOf =
    (endTurn?: () => void): GuardHandler =>
    (handler) => {
      const result = projectionGuard.withoutStaleReads(handler);
      endTurn?.();
      return result;
    };
  return (caller, attempt, limits) => queues.run(caller, (endTurn) => attempt(guardOf(endTurn)), limits);
}

export class RebuildQueues {
  readonly #rebuilds: Rebuilds;
  /** By caller: a function for each command, which gives it its turn. The first command has the turn. */
  readonly #queues = new Map<Caller, Set<() => void>>();

  constructor(rebuilds: Rebuilds) {
    this.#rebuilds = rebuilds;
  }

  /** The first attempt begins before this returns, unless an earlier command of the caller has the turn. */
  run<A>(caller: Caller, attempt: Attempt<A>, limits: WaitLimits): Promise<A> {
    if (this.#rebuilds.hasStale || this.#queues.has(caller)) return this.#runInTurn(caller, attempt, limits);
    // Another writer can make a projection stale before the command is committed.
    return attempt().catch((error: unknown) => {
      if (staleProjectionOf(error) === undefined || !this.#rebuilds.hasStale) throw error;
      return this.#runInTurn(caller, attempt, limits);
    });
  }

  async #runInTurn<A>(caller: Caller, attempt: Attempt<A>, { signal, timeoutMs = TIMEOUT_MS }: WaitLimits): Promise<A> {
    const deadline = new Cancellation();
    const { promise: turn, resolve: wake } = Promise.withResolvers<void>();
    const queue = this.#queues.get(caller) ?? new Set();
    this.#queues.set(caller, queue.add(wake));
    const endTurn = (): void => {
      if (!queue.delete(wake)) return;
      const [first] = queue;
      if (first === undefined) this.#queues.delete(caller);
      else first();
    };
    const abort = (): void => deadline.abort();
    const stops = [endTurn, onAbort(deadline, wake), onAbort(signal, abort), startTimer(timeoutMs, abort)];
    if (signal?.aborted === true) abort();
    try {
      if (queue.size > 1) await turn;
      return await this.#runAfterSwaps(() => attempt(endTurn), deadline);
    } finally {
      for (const stop of stops) stop();
    }
  }

  async #runAfterSwaps<A>(attempt: () => Promise<A>, deadline: Abort): Promise<A> {
    let projection: string | undefined;
    while (!deadline.aborted) {
      // The swap can come between the read of the table and the end of the attempt.
      const { stale } = this.#rebuilds;
      try {
        return await attempt();
      } catch (error) {
        projection = staleProjectionOf(error);
        if (projection === undefined || ![...stale, ...this.#rebuilds.stale].includes(projection)) throw error;
      }
      await this.#rebuilds.waitFor(projection, deadline);
    }
    throw notRunError(projection);
  }
}

/** @param projection undefined if the command has waited for its turn */
function notRunError(projection: string | undefined): MemoirError {
  const cause =
    projection === undefined
      ? 'an earlier command waits for the rebuild of a projection'
      : `the projection ${projection} is still being rebuilt`;
  const message = `the command was not run, because ${cause}. Run it again after waitForRebuilds()`;
  return new MemoirError('ProjectionStale', message, {
    ...(projection !== undefined && { projection }),
    isRetryable: true,
  });
}
