import type { Chunk } from './http/exchange.js';
import type { RequestContext } from './request-context.js';

type Next = IteratorResult<Chunk, undefined>;

const DONE: Next = { done: true, value: undefined };

/** The body of a streamed answer. It ends as soon as its request aborts, even while the route waits for data. */
export class ReplyStream implements AsyncIterableIterator<Chunk> {
  readonly #source: AsyncIterator<Chunk>;
  readonly #context: RequestContext;
  #waiting: ((next: Next) => void) | undefined;
  #last: Chunk | undefined;
  #hasEnded = false;

  /** @param onEnd gets the reason of the abort or what the route has thrown, and returns the last chunk */
  constructor(body: AsyncIterable<Chunk>, context: RequestContext, onEnd: (reason: unknown) => Chunk | undefined) {
    this.#source = body[Symbol.asyncIterator]();
    this.#context = context;
    const { signal } = context;
    const end = (): void => this.#end(onEnd(signal.reason));
    if (signal.aborted) end();
    else signal.addEventListener('abort', end, { once: true });
  }

  /** Aborts when the stream has ended. A transport then no longer waits for a client that does not read. */
  get signal(): AbortSignal {
    return this.#context.signal;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<Next> {
    if (this.#hasEnded) return Promise.resolve(this.#takeLast());
    return new Promise((resolve) => {
      this.#waiting = resolve;
      this.#source.next().then(this.#onNext, this.#onError);
    });
  }

  return(): Promise<Next> {
    this.#context.abort();
    return Promise.resolve(DONE);
  }

  readonly #onNext = (next: IteratorResult<Chunk>): void => {
    if (next.done === true) this.#context.abort();
    else if (!this.#hasEnded) this.#deliver(next);
  };

  readonly #onError = (error: unknown): void => this.#context.abort(error);

  #end(last: Chunk | undefined): void {
    this.#hasEnded = true;
    this.#last = last;
    if (this.#waiting !== undefined) this.#deliver(this.#takeLast());
    // A route that waits for data may fail because of the abort. Nobody is left to tell.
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
