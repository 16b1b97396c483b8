import type { Router } from '../../../query/facade.js';
import type { UserQuery } from '../access/user-query.js';
import type { RequestContext } from '../request-context.js';
import { Subscription, type SubscriptionParts } from './subscription.js';

/**
 * The router that all users share takes this many characters of a user's queries, for each of `connectionsPerUser`.
 * That bounds what one user adds to the routing of each change. Further ones test the changes themselves.
 */
const ROUTED_CHARACTERS = 160;

/** The subscriptions of a hub. Requests with the same query and rules share one, which ends with the last of them. */
export class Subscriptions {
  readonly #parts: SubscriptionParts;
  readonly #router: Router;
  readonly #onChange: (subscription: Subscription) => void;
  /** Those that new requests can share, by the key of their query. */
  readonly #shared = new Map<string, Subscription>();
  readonly #heldBy = new Map<RequestContext, Set<Subscription>>();
  /** For each that uses the router, the user who has started it; and for each user, the characters of those. */
  readonly #starters = new Map<Subscription, string>();
  readonly #routedCharacters = new Map<string, number>();
  #started = 0;

  /** @param onChange is called when a subscription has failed outside of its own work */
  constructor(parts: SubscriptionParts, router: Router, onChange: (subscription: Subscription) => void) {
    this.#parts = parts;
    this.#router = router;
    this.#onChange = onChange;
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
      // A client asks again for a stream that has ended, but not for a subscription that has failed.
      if (error.problem.retryAfter !== undefined) for (const holder of holders) holder.abort(error);
      this.#later(() => {
        subscription.fail(error);
        this.#onChange(subscription);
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

  /** A request can end within the work of a subscription, if that takes memory which the request has to give up. */
  #later(act: () => void): void {
    this.#parts.scheduler.defer(act).catch(this.#parts.onError);
  }
}
