import type { Chunk } from './http/exchange.js';
import type { RequestContext } from './request-context.js';

type Next = IteratorResult<Chunk, undefined>;

/** Gets the reason of the abort or what the route has thrown, and returns the last chunk. */
type OnEnd = (reason: unknown, isWithinLine: boolean) => Chunk | undefined;

const LINE_FEED = 10;

const DONE: Next = { done: true, value: undefined };

/** The body of a streamed answer. It ends as soon as its request aborts, even while the route waits for data. */
export class ReplyStream implements AsyncIterator<Chunk> {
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
