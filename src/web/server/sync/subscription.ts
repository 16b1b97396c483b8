// One live query under one set of rules, for all requests that have it. It does nothing by itself: a channel asks for
// its version in the newest state, and then does the work in the channel's own turns.
//
// Invariants:
// - Without a `base`, it follows the timeline: it is up to date in the newest state, and gets changes from the router.
//   With one, it is up to date in that state, ignores the router, and is among the `lagging`.
// - It goes through the states that were asked for, in order, and skips all others. Any job that waits for one of them
//   continues the same work, so nobody waits for another user's turn.
// - Only jobs and commits change it. No callback does so in the middle of its own work.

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
  /** Those that have got changes of the next step. */
  readonly concerned: Set<Subscription>;
  /** Those that need an older state, or have to be asked again after the next step. */
  readonly lagging: Set<Subscription>;
}

/** A request for the version in a state. It is done without a version if the subscription has lost that state. */
interface Wanted {
  readonly state: State;
  isDone: boolean;
  version: Version | undefined;
}

export class Subscription {
  /** The requests that hold it. */
  holders = 0;
  readonly #parts: SubscriptionParts;
  readonly #router: Router | undefined;
  /** Undefined until it is read, and after `forget`. */
  #live: LiveQuery | undefined;
  #version: Version | undefined;
  #base: State | undefined;
  /** True if it has got the changes of the step after its base from the router. */
  #isRouted = false;
  readonly #wanted: Wanted[] = [];
  #work: Steps<void> | undefined;

  /** @param router undefined if it finds its changes itself */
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
    const all = subscriptions.map((subscription) => subscription.#want());
    for (const [i, subscription] of subscriptions.entries()) {
      while (!all[i]!.isDone && subscription.holders > 0) {
        const work = (subscription.#work ??= subscription.#advance(subscription.#wanted[0]!));
        if (work.next().done !== true || subscription.#parts.scheduler.isDue()) yield;
      }
      if (all[i]!.version === undefined) return undefined;
    }
    return all.map(({ version }) => version!);
  }

  /** False until it has been read. */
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
    return this.#base ?? this.#wanted[0]?.state;
  }

  /** Its version in the newest state, if that is known. */
  get #current(): Version | undefined {
    const isCurrent = this.#work === undefined && (this.#base ?? this.#parts.feed.newest) === this.#parts.feed.newest;
    return isCurrent ? this.#version : undefined;
  }

  /** Call before the step whose changes it has got is appended. */
  fallBehind(): void {
    this.#base = this.#parts.feed.newest;
    this.#isRouted = true;
    this.#parts.feed.lagging.add(this);
  }

  /** Drops its result and the states that it needs. It is read again when it is asked for. */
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
    for (const wanted of this.#wanted.splice(0)) Object.assign(wanted, { isDone: true, version });
    this.#parts.feed.lagging.delete(this);
    this.#parts.feed.concerned.delete(this);
  }

  /** Removing its routes can take long, and this may be called within a commit. */
  #dropResult(): void {
    const live = this.#live;
    this.#live = undefined;
    this.charge.resize(0);
    if (live !== undefined) this.#parts.scheduler.defer(() => live.stop()).catch(this.#parts.onError);
  }

  #want(): Wanted {
    const { newest: state, lagging } = this.#parts.feed;
    const version = this.#current;
    if (version !== undefined || this.holders === 0) return { state, isDone: true, version };
    if (this.#wanted.at(-1)?.state !== state) this.#wanted.push({ state, isDone: false, version: undefined });
    lagging.add(this);
    return this.#wanted.at(-1)!;
  }

  *#advance(wanted: Wanted): Steps<void> {
    const { state } = wanted;
    const { feed } = this.#parts;
    try {
      this.#version = (yield* this.#update(state)) ?? (yield* this.#read(state));
    } catch (error) {
      return isIndexDropped(error) ? this.forget() : this.fail(error);
    }
    Object.assign(this.#wanted.shift()!, { isDone: true, version: this.#version });
    const follows = this.#router !== undefined && state === feed.newest && !feed.isRouting;
    this.#base = follows ? undefined : state;
    this.#isRouted = false;
    this.#work = undefined;
    if (follows) feed.lagging.delete(this);
  }

  /** Undefined if the result has to be read. That can succeed where an update exceeds a limit, or lacks a state. */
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
    if (this.#base === undefined) this.#parts.feed.concerned.add(this);
    return this.#base === undefined;
  }
}
