// The life of a request: origin, login, limits of the user, route, and delivery of the answer.
//
// Invariants:
// - A route starts only while the login is valid, the client is there and the handler is open. When one of these ends,
//   the request aborts, which stops its body, its jobs and its stream.
// - A short answer that a route returns is sent even then: it may be the outcome of a command that has run.
// - A long answer is cut off when its request aborts, but the closing of the handler does not abort it.

import type { Problem } from '../protocol/problem.js';
import { REFUSED_HEADER } from '../protocol/refused-header.js';
import type { Authenticator } from './authenticator.js';
import { Delivery } from './delivery.js';
import { type Chunk, CLOSE_CONNECTION, type Incoming, type Reply } from './http/exchange.js';
import { optionsReply, type Origins } from './http/origins.js';
import type { Outgoing } from './http/outgoing.js';
import { LongAnswer } from './http/output-reply.js';
import { closedError, ProblemError, problemOf, problemReply } from './http/problems.js';
import type { OpenRequests } from './open-requests.js';
import type { readAs } from './reads/read-as.js';
import { eventSourceRetry } from './reads/stream-formats.js';
import { RequestContext } from './request-context.js';
import type { ServerParts } from './route.js';
import { decodeParams, methodsOf, routeOf, type Router } from './router.js';

export interface ResponderParts extends ServerParts {
  readonly router: Pick<Router, 'match' | 'notFound'>;
  readonly origins: Origins;
  /** Further headers of every answer. */
  readonly headersFor?: (incoming: Incoming) => object | undefined;
  readonly authenticator: Authenticator;
  readonly requests: OpenRequests;
}

/** The parts that differ between one store and many. */
export type Routing = Pick<ResponderParts, 'router' | 'authenticator' | 'headersFor'> & {
  readonly readAs: ReturnType<typeof readAs>;
  /** Resolves when the routes are ready. A call in this process waits for it: unlike a client, it does not retry. */
  readonly whenReady?: () => Promise<void>;
};

type Answer = Omit<Outgoing, 'delivery'>;

type Next = IteratorResult<Chunk, undefined>;

/** Gets the reason of the abort or what the route has thrown, and returns the last chunk. */
type OnEnd = (reason: unknown, isWithinLine: boolean) => Chunk | undefined;

const LINE_FEED = 10;

const DONE: Next = { done: true, value: undefined };

/** Takes a request through all that routes have in common. */
export class Responder {
  readonly #parts: ResponderParts;

  constructor(parts: ResponderParts) {
    this.#parts = parts;
  }

  async respond(incoming: Incoming): Promise<Outgoing> {
    const { origins, draining } = this.#parts;
    const delivery = new Delivery(this.#parts);
    let answer: Answer;
    try {
      answer = await this.#route(incoming, delivery);
    } catch (error) {
      const problem = this.#report(error);
      const extra = error instanceof ProblemError ? error.headers : {};
      answer = eventSourceRetry(incoming, problem) ?? problemReply(problem, extra);
    }
    const { status, body } = answer;
    const headers: Record<string, string> = Object.assign({}, origins.headersFor(incoming), answer.headers);
    Object.assign(headers, this.#parts.headersFor?.(incoming));
    // Close the connection: a client that retries on it would keep the HTTP server from closing.
    if (draining.aborted) Object.assign(headers, CLOSE_CONNECTION);
    // Only commands write, and one that has run returns its stored outcome when it is sent again.
    if (draining.aborted && status === 503) headers[REFUSED_HEADER] = '1';
    if (incoming.head.method !== 'HEAD') return { status, headers, body, delivery };
    if (typeof body === 'string' && body !== '') headers['content-length'] = String(byteLengthOf(body));
    return { status, headers, body: undefined, delivery };
  }

  async #route(incoming: Incoming, delivery: Delivery): Promise<Answer> {
    const { router, origins, authenticator, requests, draining } = this.#parts;
    const match = router.match(incoming.target);
    if (match === undefined) throw router.notFound();
    origins.check(incoming);
    if (incoming.head.method === 'OPTIONS') return optionsReply(incoming, methodsOf(match));
    const route = routeOf(match, incoming.head.method);
    if (draining.aborted) throw closedError();
    const { mark } = requests;
    const login = await authenticator.loginOf(incoming);
    const context = new RequestContext(incoming, decodeParams(match), this.#parts, login);
    try {
      delivery.admit(context);
      requests.add(context, mark);
      context.check();
      return this.#answer(await route.handle(context), context, delivery);
    } catch (error) {
      context.abort();
      throw error;
    }
  }

  #answer(reply: Reply, context: RequestContext, delivery: Delivery): Answer {
    const { status, headers, body } = reply;
    if (typeof body === 'string' || context.incoming.head.method === 'HEAD') {
      context.abort();
      return { status, headers, body: typeof body === 'string' ? body : undefined };
    }
    if (body instanceof LongAnswer) return { status, headers, body: this.#longAnswer(body, context, delivery) };
    const stream = this.#stream(body, reply.lastChunk, context, delivery);
    // Without this header, nginx holds back a stream until its buffer is full (`proxy_buffering`).
    return { status, headers: { 'x-accel-buffering': 'no', ...headers }, body: stream };
  }

  #longAnswer(body: LongAnswer, context: RequestContext, delivery: Delivery): LongAnswer {
    context.check();
    this.#parts.requests.setAnswered(context);
    context.onAbort((reason) => {
      body.drop(context.signal.reason);
      // An abort without a reason means that the client has gone. Failing the body would only make the host log an
      // error.
      if (reason !== undefined) delivery.fail(reason);
    });
    delivery.wait(0);
    return body;
  }

  #stream(
    body: Exclude<Reply['body'], string>,
    lastChunk: Reply['lastChunk'],
    context: RequestContext,
    delivery: Delivery,
  ): ReplyStream {
    this.#parts.authenticator.watch(context);
    delivery.setStreaming(context);
    return new ReplyStream(body, context, (reason, isWithinLine) => {
      if (isAbort(reason)) return undefined;
      const problem = this.#report(reason);
      return lastChunk?.(problem, isWithinLine);
    });
  }

  #report(error: unknown): Problem {
    const problem = problemOf(isAbort(error) ? new ProblemError(503, { code: 'Aborted' }) : error);
    if (problem.status === 500) this.#parts.onError(error);
    return problem;
  }
}

function byteLengthOf(text: string): number {
  return new TextEncoder().encode(text).length;
}

/** True for the reason of a signal that was aborted without one. jsdom replaces the global `DOMException`. */
function isAbort(reason: unknown): boolean {
  const isDomException = Object.prototype.toString.call(reason) === '[object DOMException]';
  return isDomException && (reason as DOMException).name === 'AbortError';
}

/** The body of a streamed answer. It ends as soon as its request aborts, even while the route waits for data. */
class ReplyStream implements AsyncIterator<Chunk> {
  readonly #source: AsyncIterator<Chunk>;
  readonly #context: RequestContext;
  #waiting: ((next: Next) => void) | undefined;
  #last: Chunk | undefined;
  #isWithinLine = false;
  #hasEnded = false;

  constructor(body: AsyncIterable<Chunk>, context: RequestContext, onEnd: OnEnd) {
    this.#source = body[Symbol.asyncIterator]();
    this.#context = context;
    context.onAbort(() => this.#end(onEnd(context.signal.reason, this.#isWithinLine)));
  }

  next(): Promise<Next> {
    if (this.#hasEnded) return Promise.resolve(this.#takeLast());
    return new Promise((resolve) => {
      this.#waiting = resolve;
      this.#source.next().then(this.#onNext, this.#onError);
    });
  }

  readonly #onNext = (next: IteratorResult<Chunk>): void => {
    if (next.done === true) return this.#context.abort();
    if (this.#hasEnded) return;
    const last = next.value.at(-1);
    if (last !== undefined) this.#isWithinLine = last !== '\n' && last !== LINE_FEED;
    this.#deliver(next);
  };

  readonly #onError = (error: unknown): void => this.#context.abort(error);

  #end(last: Chunk | undefined): void {
    this.#hasEnded = true;
    this.#last = last;
    if (this.#waiting !== undefined) this.#deliver(this.#takeLast());
    // Ignore errors: a route that waits for data may fail because of the abort, after the answer has ended.
    this.#source.return?.().catch(() => undefined);
  }

  #deliver(next: Next): void {
    const resolve = this.#waiting!;
    this.#waiting = undefined;
    resolve(next);
  }

  #takeLast(): Next {
    const value = this.#last;
    this.#last = undefined;
    return value === undefined ? DONE : { done: false, value };
  }
}
