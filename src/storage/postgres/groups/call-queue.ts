// Calls of several logs in one statement.
//
// - The statement only handles the plain case. A call that it skips runs alone, and gets its outcome from that.
// - If the server refuses the statement, it has changed nothing, and all its calls run alone.
// - If the connection fails, each call is repeated within its own time limit, and knows whether it may have committed.
//
// Calls are combined instead of prepared, because prepared statements do not work through every pooler, and each append
// would still need its own commit.
import { detached } from '../../../platform/async/async-context.js';
import { platform } from '../../../platform/platform.js';
import { closedError, type PostgresCall, type PostgresClient, type Query } from '../postgres-client.js';
import { isServerError, isStandby } from '../postgres-errors.js';

/** While the server works on one statement, the process can prepare the next. */
const STATEMENTS_MAX = 2;

export interface GroupStatement<R, A> {
  /** Whether a call runs alone if no other one is waiting. */
  readonly skipsSingle?: boolean;
  /** An idle queue splits this many calls or more into two statements, so that client and server work in parallel. */
  readonly splitFrom?: number;
  /** The fraction of a statement's capacity that a request uses, between 0 and 1. */
  shareOf(request: R): number;
  /** Returns an answer for each request; undefined for those that it has skipped. */
  run(query: Query, requests: readonly R[]): Promise<readonly (A | undefined)[]>;
}

interface QueuedCall<R, A> {
  readonly request: R;
  readonly caller: PostgresClient;
  readonly limitMs: number;
  readonly call: PostgresCall | undefined;
  readonly resolve: (answer: A | undefined) => void;
  readonly reject: (error: unknown) => void;
}

/** Sends the calls of one kind that are waiting as one statement. */
export class CallQueue<R, A> {
  readonly #client: PostgresClient;
  readonly #statement: GroupStatement<R, A>;
  #waiting: QueuedCall<R, A>[] = [];
  readonly #running = new Set<readonly QueuedCall<R, A>[]>();
  #isScheduled = false;

  constructor(client: PostgresClient, statement: GroupStatement<R, A>) {
    this.#client = client;
    this.#statement = statement;
  }

  /**
   * Makes a call as part of a group, or else alone. It fails as `PostgresClient.run` does.
   *
   * @param call given for a write whose caller must know whether it may have been committed
   */
  run(caller: PostgresClient, request: R, alone: (query: Query) => Promise<A>, call?: PostgresCall): Promise<A> {
    let isSkipped = false;
    return caller.repeat((limitMs) => {
      if (isSkipped || call?.isUncertain === true || caller.closing.aborted)
        return caller.attempt(alone, limitMs, call);
      return new Promise<A>((settle, reject) => {
        const resolve = (answer: A | undefined): void => {
          isSkipped = answer === undefined;
          if (answer !== undefined) settle(answer);
          else caller.attempt(alone, limitMs, call).then(settle, reject);
        };
        this.#waiting.push({ request, caller, limitMs, call, resolve, reject });
        this.#schedule();
      });
    }, call);
  }

  /** Makes one attempt as part of a group. The answer is undefined if the call is skipped or fails. */
  tryOnce(caller: PostgresClient, request: R, resolve: (answer: A | undefined) => void): void {
    const reject = (): void => resolve(undefined);
    this.#waiting.push({ request, caller, limitMs: caller.firstLimitMs, call: undefined, resolve, reject });
    this.#schedule();
  }

  /** Rejects the calls of a log that is closed. */
  cancel(caller: PostgresClient): void {
    const isOwn = (one: QueuedCall<R, A>): boolean => one.caller === caller;
    for (const group of [this.#waiting, ...this.#running]) {
      const own = group.filter(isOwn);
      if (own.length > 0) rejectAll(own, closedError(), group !== this.#waiting);
    }
    this.#waiting = this.#waiting.filter((one) => !isOwn(one));
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.length === 0 || this.#running.size >= STATEMENTS_MAX) return;
    this.#isScheduled = true;
    void detached(async () => {
      // The other calls of this turn of the event loop join the group.
      await platform.pause();
      this.#isScheduled = false;
      const group = this.#takeGroup();
      if (group.length === 0) return;
      this.#running.add(group);
      this.#schedule();
      await this.#send(group);
      this.#running.delete(group);
      this.#schedule();
    });
  }

  #takeGroup(): readonly QueuedCall<R, A>[] {
    const { length } = this.#waiting;
    const isSplit = this.#running.size === 0 && length >= (this.#statement.splitFrom ?? Infinity);
    const countMax = isSplit ? length / 2 : length;
    let count = 0;
    for (let share = 0; share < 1 && count < countMax; count++)
      share += this.#statement.shareOf(this.#waiting[count]!.request);
    return this.#waiting.splice(0, count);
  }

  async #send(group: readonly QueuedCall<R, A>[]): Promise<void> {
    if (group.length === 1 && this.#statement.skipsSingle === true) return group[0]!.resolve(undefined);
    const requests = group.map(({ request }) => request);
    const limitMs = group.reduce((longest, one) => Math.max(longest, one.limitMs), 0);
    const call: PostgresCall & { isSent?: boolean } = {};
    const work = (query: Query): Promise<readonly (A | undefined)[]> => {
      call.isSent = call.isCommitting = true;
      return this.#statement.run(query, requests);
    };
    try {
      const answers = await this.#client.attempt(work, limitMs, call);
      group.forEach(({ resolve }, i) => resolve(answers[i]));
    } catch (error) {
      const { isSent = false, isUncertain = false } = call;
      if (isSent && !isUncertain && isServerError(error) && !isStandby(error)) {
        for (const { resolve } of group) resolve(undefined);
        return;
      }
      rejectAll(group, error, isUncertain);
      // Fail the queued calls too, so that a long queue does not hold them beyond their time limits.
      rejectAll(this.#waiting.splice(0), error, false);
    }
  }
}

function rejectAll<R, A>(group: readonly QueuedCall<R, A>[], error: unknown, isUncertain: boolean): void {
  for (const { call, reject } of group) {
    if (isUncertain && call !== undefined) call.isUncertain = true;
    reject(error);
  }
}
