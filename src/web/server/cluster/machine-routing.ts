import type { Reply } from '../http/exchange.js';
import { LongAnswer } from '../http/output-reply.js';
import { ProblemError } from '../http/problems.js';
import type { AnyServeOptions } from '../options.js';
import { readAs } from '../reads/read-as.js';
import type { ReadParts } from '../reads/read-parts.js';
import type { RequestContext } from '../request-context.js';
import type { Routing } from '../responder.js';
import type { Route } from '../route.js';
import { Router } from '../router.js';
import { startBackgroundTimer } from '../timer.js';

/** How often to poll for an outage while requests are open, in ms. A listener would slow down every log entry. */
const CHECK_MS = 500;

/** Why a machine cannot be served at the moment. */
export interface Outage {
  /** What clients are told. */
  readonly problem: ProblemError;
  /** What `onError` gets, once. */
  readonly cause?: Error;
}

export function halted(cause: Error): Outage {
  const detail = 'this node has halted: ask another one';
  const problem = new ProblemError(503, { code: 'LogRefused', reason: 'NodeHalted', detail, retryAfter: 1 });
  return { problem: problem.causedBy(cause), cause };
}

/**
 * Serves the routes of a state machine or a node only while it follows its log. During an outage, they answer 503 and
 * their streams end, so that clients go to another node rather than show a state that no longer changes.
 */
export function machineRouting(
  outage: () => Outage | undefined,
  routes: readonly Route[],
  parts: ReadParts,
  { prefix }: AnyServeOptions,
): Pick<Routing, 'router' | 'readAs'> {
  const gate = new Gate(outage, parts.onError);
  const guarded = routes.map((route): Route => ({ ...route, handle: (context) => gate.pass(route, context) }));
  return {
    router: new Router(guarded, prefix),
    readAs: readAs(parts, (_user, _request, read) => {
      gate.check();
      return read(parts);
    }),
  };
}

class Gate {
  readonly #outage: () => Outage | undefined;
  readonly #onError: (error: unknown) => void;
  readonly #open = new Set<RequestContext>();
  #hasTimer = false;
  #reported: string | undefined;

  constructor(outage: () => Outage | undefined, onError: (error: unknown) => void) {
    this.#outage = outage;
    this.#onError = onError;
  }

  /** @throws `ProblemError` during an outage */
  check(): void {
    const problem = this.#problem();
    if (problem !== undefined) throw problem;
  }

  async pass(route: Route, context: RequestContext): Promise<Reply> {
    this.check();
    this.#open.add(context);
    context.onAbort(() => this.#open.delete(context));
    this.#checkLater();
    const reply = await route.handle(context);
    // A long answer is already complete, so an outage need not abort it.
    if (reply.body instanceof LongAnswer) this.#open.delete(context);
    return reply;
  }

  #checkOpenRequests(): void {
    const problem = this.#problem();
    if (problem !== undefined) for (const context of this.#open) context.abort(problem);
  }

  #checkLater(): void {
    if (this.#hasTimer || this.#open.size === 0) return;
    this.#hasTimer = true;
    startBackgroundTimer(CHECK_MS, () => {
      this.#hasTimer = false;
      this.#checkOpenRequests();
      this.#checkLater();
    });
  }

  #problem(): ProblemError | undefined {
    const { problem, cause } = this.#outage() ?? {};
    if (cause !== undefined && cause.message !== this.#reported) this.#onError(cause);
    this.#reported = cause?.message;
    return problem;
  }
}
