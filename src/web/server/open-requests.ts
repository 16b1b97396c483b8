import { closedError } from './http/problems.js';
import { loginEnded, type LoginSelector } from './login.js';
import type { RequestContext } from './request-context.js';

/** A point in the list of calls of `disconnect`. Only requests that are being authenticated refer to earlier ones. */
export interface Mark {
  next?: { readonly selects: LoginSelector; readonly mark: Mark };
}

/** The authenticated requests whose answers are not over, so that the program can end them. */
export class OpenRequests {
  readonly #all = new Set<RequestContext>();
  /** The requests whose whole answer only waits to be read. */
  readonly #answered = new WeakSet<RequestContext>();
  readonly #draining: AbortSignal;
  #mark: Mark = {};

  constructor(draining: AbortSignal) {
    this.#draining = draining;
    draining.addEventListener('abort', () => {
      for (const context of this.#all) if (!this.#answered.has(context)) context.abort(closedError());
    });
  }

  /** Read this before `authenticate` is called, and pass it to `add`. */
  get mark(): Mark {
    return this.#mark;
  }

  /** Adds a request. Aborts it if a `disconnect` after `since` selects it: `authenticate` may have raced a logout. */
  add(context: RequestContext, since: Mark): void {
    if (this.#draining.aborted) context.abort(closedError());
    for (let call = since.next; call !== undefined; call = call.mark.next) endIfSelected(context, call.selects);
    this.#all.add(context);
    context.onAbort(() => this.#all.delete(context));
  }

  /** Lets the client read the answer even if the handler closes. */
  setAnswered(context: RequestContext): void {
    this.#answered.add(context);
  }

  disconnect(selects: LoginSelector): void {
    const mark: Mark = {};
    this.#mark.next = { selects, mark };
    this.#mark = mark;
    for (const context of this.#all) endIfSelected(context, selects);
  }
}

function endIfSelected(context: RequestContext, selects: LoginSelector): void {
  if (selects(context.user, context.incoming.head, context.storeName))
    context.abort(loginEnded('the server has ended the login'));
}
