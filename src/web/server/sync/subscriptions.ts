import type { Router } from '../../../query/facade.js';
import type { UserQuery } from '../access/user-query.js';
import type { RequestContext } from '../request-context.js';
import { Subscription, type SubscriptionParts } from './subscription.js';

/**
 * A user's budget in the shared router, in characters of queries, is this times `connectionsPerUser`. That bounds the
 * routing cost that one user adds to each change. Queries over the budget scan the changes themselves.
 */
const ROUTED_CHARACTERS = 160;

/** The subscriptions of a hub. Requests with the same query and rules share one, which ends with the last of them. */
export class Subscriptions {
  readonly #parts: SubscriptionParts;
  readonly #router: Router;
  readonly #onFailure: (subscription: Subscription) => void;
  /** The subscriptions that new requests can share, by query key. */
  readonly #shared = new Map<string, Subscription>();
  readonly #heldBy = new Map<RequestContext, Set<Subscription>>();
  /** The user whose budget each routed subscription counts against. */
  readonly #starters = new Map<Subscription, string>();
  readonly #routedCharacters = new Map<string, number>();
  #started = 0;

  /** @param onFailure is called when a subscription has failed outside of its own work */
  constructor(parts: SubscriptionParts, router: Router, onFailure: (subscription: Subscription) => void) {
    this.#parts = parts;
    this.#router = router;
    this.#onFailure = onFailure;
  }

  get all(): Iterable<Subscription> {
    return this.#shared.values();
  }

  /** Finds or starts the subscription for a query, and holds it for the request. */
  subscribe(query: UserQuery, context: RequestContext): Subscription {
    const known = this.#shared.get(query.key);
    const subscription = known !== undefined && !known.hasFailed ? known : this.#start(query, context.userId);
    this.#hold(subscription, context);
    return subscription;
  }

  /** Makes these the only subscriptions that a request holds. */
  holdOnly(subscriptions: readonly Subscription[], context: RequestContext): void {
    for (const old of this.#heldBy.get(context) ?? []) if (!subscriptions.includes(old)) this.#release(old, context);
    for (const subscription of subscriptions) this.#hold(subscription, context);
    if (subscriptions.length === 0) this.#heldBy.delete(context);
  }

  #hold(subscription: Subscription, context: RequestContext): void {
    const held = this.#heldBy.get(context) ?? new Set();
    if (held.has(subscription) || context.signal.aborted) return;
    this.#heldBy.set(context, held.add(subscription));
    subscription.holders++;
    subscription.charge.share(context);
  }

  #release(subscription: Subscription, context: RequestContext): void {
    this.#heldBy.get(context)!.delete(subscription);
    subscription.charge.unshare(context);
    if (--subscription.holders > 0) return;
    const { key, length } = subscription.query;
    if (this.#shared.get(key) === subscription) this.#shared.delete(key);
    const starter = this.#starters.get(subscription);
    if (starter !== undefined) this.#countRouted(starter, -length);
    this.#starters.delete(subscription);
    this.#later(() => subscription.forget());
  }

  #start(query: UserQuery, user: string): Subscription {
    const { memory, limits } = this.#parts;
    const charge = memory.charge((error, holders) => {
      // Clients retry an ended stream, but not a failed subscription. So a temporary error ends the streams.
      if (error.problem.retryAfter !== undefined) for (const holder of holders) holder.abort(error);
      this.#later(() => {
        subscription.fail(error);
        this.#onFailure(subscription);
      });
    });
    const characters = (this.#routedCharacters.get(user) ?? 0) + query.length;
    const router = characters <= ROUTED_CHARACTERS * limits.connectionsPerUser ? this.#router : undefined;
    const subscription = new Subscription(this.#started++, query, charge, router, this.#parts);
    this.#shared.set(query.key, subscription);
    if (router === undefined) return subscription;
    this.#starters.set(subscription, user);
    this.#countRouted(user, query.length);
    return subscription;
  }

  #countRouted(user: string, characters: number): void {
    const sum = (this.#routedCharacters.get(user) ?? 0) + characters;
    if (sum === 0) this.#routedCharacters.delete(user);
    else this.#routedCharacters.set(user, sum);
  }

  /** Avoids re-entering a subscription: its own work can end a request, by taking that request's memory. */
  #later(act: () => void): void {
    this.#parts.scheduler.defer(act).catch(this.#parts.onError);
  }
}
