// One live query under one set of access rules, shared by all requests for it. It is passive: a channel asks for its
// version in the newest state, and does the work in the channel's own time slices.
//
// Invariants:
// - Without a `base`, it follows the timeline: it is up to date in the newest state, and gets changes from the router.
//   With one, it is up to date in that state, ignores the router, and is among the `lagging`.
// - It computes only the requested states, in order. Any job that waits for one of them continues the shared work, so
//   no user waits for another user's turn.
// - Only jobs and commits change it. Callbacks defer their changes, because they can fire during its own work.

import type { Router } from '../../../query/facade.js';
import type { Steps } from '../../../core/facade.js';
import type { Problem } from '../../protocol/problem.js';
import type { UserQuery } from '../access/user-query.js';
import type { Charge } from '../resources/memory-account.js';
import { isIndexDropped } from '../resources/state-reader.js';
import { Inbox } from './inbox.js';
import { LiveQuery, type LiveQueryParts, type Version } from './live-query.js';
import type { RowSet } from './row-set.js';
import type { State } from './timeline.js';

/** What the subscriptions of a hub share. */
export interface SubscriptionParts extends LiveQueryParts {
  readonly feed: SubscriptionFeed;
  readonly report: (error: unknown) => Problem;
}

/** What subscriptions need of the `Feed`. */
export interface SubscriptionFeed {
  readonly newest: State;
  /** True while the changes of the next step are routed. */
  readonly isRouting: boolean;
  /** The subscriptions that have received changes of the step being routed. */
  readonly affected: Set<Subscription>;
  /** The subscriptions that need an older state, or must be updated after the next step. */
  readonly lagging: Set<Subscription>;
}

/** A request for the version in a state. It ends without a version if the subscription has dropped that state. */
interface VersionRequest {
  readonly state: State;
  isDone: boolean;
  version: Version | undefined;
}

export class Subscription {
  /** The number of requests that hold it. */
  holders = 0;
  readonly #parts: SubscriptionParts;
  readonly #router: Router | undefined;
  /** Undefined until the subscription is read, and after `forget`. */
  #live: LiveQuery | undefined;
  #version: Version | undefined;
  #base: State | undefined;
  /** True if the router has delivered the changes of the step after `#base`. */
  #isRouted = false;
  readonly #pending: VersionRequest[] = [];
  #work: Steps<void> | undefined;

  /** @param router undefined if the subscription scans each step for its changes instead */
  constructor(
    readonly id: number,
    readonly query: UserQuery,
    readonly charge: Charge,
    router: Router | undefined,
    parts: SubscriptionParts,
  ) {
    this.#parts = parts;
    this.#router = router;
  }

  /** The versions of some subscriptions in the newest state; undefined if one of them has lost that state. */
  static *versionsOf(subscriptions: readonly Subscription[]): Steps<readonly Version[] | undefined> {
    const all = subscriptions.map((subscription) => subscription.#requestVersion());
    for (const [i, subscription] of subscriptions.entries()) {
      while (!all[i]!.isDone && subscription.holders > 0) {
        const work = (subscription.#work ??= subscription.#advance(subscription.#pending[0]!));
        if (work.next().done !== true || subscription.#parts.scheduler.isDue()) yield;
      }
      if (all[i]!.version === undefined) return undefined;
    }
    return all.map(({ version }) => version!);
  }

  /** False until the subscription has been read. */
  get hasVersion(): boolean {
    return this.#version !== undefined;
  }

  get rowSet(): RowSet | undefined {
    return this.#live?.rowSet;
  }

  get hasFailed(): boolean {
    return this.#version?.problem !== undefined;
  }

  /** The oldest state that it needs. */
  get oldest(): State | undefined {
    return this.#base ?? this.#pending[0]?.state;
  }

  /** The subscription's version in the newest state, if that is known. */
  get #current(): Version | undefined {
    const isCurrent = this.#work === undefined && (this.#base ?? this.#parts.feed.newest) === this.#parts.feed.newest;
    return isCurrent ? this.#version : undefined;
  }

  /** Call before appending a step that affects this subscription. */
  fallBehind(): void {
    this.#base = this.#parts.feed.newest;
    this.#isRouted = true;
    this.#parts.feed.lagging.add(this);
  }

  /** Drops the subscription's result and the states that it needs. It is read again when it is asked for. */
  forget(): void {
    if (!this.hasFailed) this.#end(undefined);
  }

  fail(error: unknown): void {
    if (!this.hasFailed) this.#end({ problem: this.#parts.report(error) });
  }

  #end(version: Version | undefined): void {
    this.#dropResult();
    this.#base = this.#work = undefined;
    this.#version = version;
    for (const request of this.#pending.splice(0)) Object.assign(request, { isDone: true, version });
    this.#parts.feed.lagging.delete(this);
    this.#parts.feed.affected.delete(this);
  }

  /** Defers stopping the query: removing its routes can be slow, and this may run during a commit. */
  #dropResult(): void {
    const live = this.#live;
    this.#live = undefined;
    this.charge.resize(0);
    if (live !== undefined) this.#parts.scheduler.defer(() => live.stop()).catch(this.#parts.onError);
  }

  #requestVersion(): VersionRequest {
    const { newest: state, lagging } = this.#parts.feed;
    const version = this.#current;
    if (version !== undefined || this.holders === 0) return { state, isDone: true, version };
    if (this.#pending.at(-1)?.state !== state) this.#pending.push({ state, isDone: false, version: undefined });
    lagging.add(this);
    return this.#pending.at(-1)!;
  }

  *#advance(request: VersionRequest): Steps<void> {
    const { state } = request;
    const { feed } = this.#parts;
    try {
      this.#version = (yield* this.#update(state)) ?? (yield* this.#read(state));
    } catch (error) {
      return isIndexDropped(error) ? this.forget() : this.fail(error);
    }
    Object.assign(this.#pending.shift()!, { isDone: true, version: this.#version });
    const follows = this.#router !== undefined && state === feed.newest && !feed.isRouting;
    this.#base = follows ? undefined : state;
    this.#isRouted = false;
    this.#work = undefined;
    if (follows) feed.lagging.delete(this);
  }

  /** Returns undefined to ask for a full read, which can succeed where an update exceeds a limit or lacks a state. */
  *#update(to: State): Steps<Version | undefined> {
    const from = this.#base;
    try {
      return from && (yield* this.#live!.update(from, to, this.#isRouted && from.next?.to === to));
    } catch {
      return undefined;
    }
  }

  *#read(state: State): Steps<Version> {
    this.#dropResult();
    this.#base = state;
    const inbox = new Inbox(this.#router, this.query, () => live === this.#live && this.#accepts());
    const live = new LiveQuery(this.query, this.#parts, this.charge, inbox);
    this.#live = live;
    return yield* live.read(state);
  }

  #accepts(): boolean {
    if (this.#base === undefined) this.#parts.feed.affected.add(this);
    return this.#base === undefined;
  }
}
