// Takes a request to its store, in this process or another.
//
// Invariants:
// - The body is read first. So a slow client holds no store, and the request can be sent again.
// - A request may run in several places: reads change nothing, and the id of a command makes it take effect once.
// - A hold lasts until the route has returned, the answer is over, and all commands that have begun have ended.
// - When a hold aborts, a stream ends, and any other request finishes.

import type { Elsewhere, Forwarding } from '../../../tenants/catalog.js';
import type { Hold, Hosting } from '../../../tenants/hosting.js';
import type { Reply } from '../http/exchange.js';
import { LongAnswer } from '../http/output-reply.js';
import { closedError, isStoreMissing } from '../http/problems.js';
import { receiveBody } from '../http/request-body.js';
import type { RequestContext } from '../request-context.js';
import type { Route } from '../route.js';
import { startBackgroundTimer } from '../timer.js';
import { addressOf } from './move-watch.js';
import { forwardingOf } from './peer-request.js';
import type { Peers } from './peers.js';
import type { StoreAuthenticator } from './store-authenticator.js';
import { movedError, reachError } from './store-problems.js';
import type { StoreRoutes } from './store-routes.js';

/** After this many attempts to forward a request, this process serves it itself. */
const ATTEMPTS_MAX = 4;

/** How often a stream served by a non-owner (a guest) checks whether the store's owner is reachable, in ms. */
const GUEST_MS = 3000;

export interface DispatcherParts {
  readonly hosting: Hosting;
  readonly authenticator: StoreAuthenticator;
  readonly local: StoreRoutes;
  readonly peers: Peers;
}

export class StoreDispatcher {
  readonly #parts: DispatcherParts;

  constructor(parts: DispatcherParts) {
    this.#parts = parts;
  }

  async handle(template: Route, context: RequestContext): Promise<Reply> {
    if (template.method === 'POST') context.received = await receiveBody(context);
    // Never forward an in-process command: another process could not authenticate it.
    const isDirect = context.incoming.direct !== undefined;
    try {
      for (let attempt = 0; ; attempt++) {
        const forwarding = isDirect || attempt >= ATTEMPTS_MAX ? 'never' : forwardingOf(context.incoming);
        const place = await this.#reach(context, forwarding);
        if (!('address' in place)) return await this.#serveHere(template, context, place);
        if (isDirect) throw closedError();
        const reply = await this.#parts.peers.forward(place.address, context);
        if (reply !== undefined) return reply;
      }
    } finally {
      context.received = undefined;
    }
  }

  async #reach(context: RequestContext, forwarding: Forwarding, create = false): Promise<Hold | Elsewhere> {
    const { hosting, authenticator } = this.#parts;
    const name = context.storeName!;
    context.check();
    try {
      return await hosting.reach(name, { create, forwarding });
    } catch (error) {
      if (!create && isStoreMissing(error) && (await authenticator.mayCreate(name, context.user)))
        return await this.#reach(context, forwarding, true);
      throw reachError(name, error);
    }
  }

  async #serveHere(template: Route, context: RequestContext, hold: Hold): Promise<Reply> {
    let uses = 1;
    const leave = (): void => void (--uses === 0 && hold.release());
    context.onCommand = (running) => {
      uses++;
      running.then(leave, leave);
    };
    try {
      context.check();
      const reply = await this.#parts.local.routeOf(template, hold).handle(context);
      // A long answer is complete, so the store need not wait for a slow reader.
      if (reply.body instanceof LongAnswer) hold.onAbort(() => hold.release());
      else if (typeof reply.body !== 'string') {
        hold.onAbort(() => context.abort(movedError()));
        this.#moveToOwner(context, hold);
      }
      return reply;
    } finally {
      context.onCommand = undefined;
      context.onAbort(leave);
    }
  }

  /** Ends the stream of a guest once the owner can be reached, so that only one process keeps the store in memory. */
  #moveToOwner(context: RequestContext, hold: Hold): void {
    if (hold.isOwner || context.isAborted) return;
    const { hosting, peers } = this.#parts;
    const look = async (): Promise<void> => {
      stopListening();
      const address = await addressOf(hosting, hold.name, 'owner').catch(() => undefined);
      if (address === undefined || peers.hasFailedLately(address)) this.#moveToOwner(context, hold);
      else context.abort(movedError());
    };
    const stopListening = context.onAbort(startBackgroundTimer(GUEST_MS, () => void look()));
  }
}
