// Tells subscriptions what has changed. During a commit, the feed only buffers the batch. A job then routes the changes
// of all buffered batches as one step, advances the timeline, and reports the subscriptions that need an update.
//
// Invariants:
// - A step takes effect atomically, once all its changes are routed. Until then, `newest` is the state before it.
// - The job is queued behind the updates that the previous step caused, so they get a turn before the next step.
// - The timeline keeps the states that lagging subscriptions need, and charges the memory to a user of the slowest. If
//   the charge is refused, the subscriptions at the oldest state drop their results, and are read again.

import { each, Router, Run } from '../../../query/facade.js';
import type { AnyBatch, Steps } from '../../../core/facade.js';
import type { Charge } from '../resources/memory-account.js';
import type { StateListener } from '../resources/store-states.js';
import type { ServerParts } from '../route.js';
import type { Subscription, SubscriptionFeed } from './subscription.js';
import { Timeline, type State, type Step } from './timeline.js';

/** The timeline may hold this many bytes more than are charged. */
const UNCHARGED_BYTES = 2 ** 20;

/** The account for buffered batches when no subscription lags. No user has this id. */
const NOBODY = '';

export interface FeedListener {
  /** Called when `newest` has advanced by a step. */
  onStep(step: Step, hasErased: boolean): void;
  /** Called when `newest` has skipped changes, which invalidates all results. */
  onGap(): void;
  /** Called when a subscription has forgotten its result. */
  onLost(subscription: Subscription): void;
  /** Called when the streams must end: with the error, or without one if the store was restored. */
  onEnd(reason?: unknown): void;
}

export class Feed implements SubscriptionFeed, StateListener {
  readonly router = new Router();
  readonly affected = new Set<Subscription>();
  readonly lagging = new Set<Subscription>();
  isRouting = false;
  readonly #parts: ServerParts;
  readonly #listener: FeedListener;
  #timeline: Timeline;
  /** Resolves after the scheduled step. Cleared when that step begins. */
  #nextStep: Promise<void> | undefined;
  #history: Charge | undefined;
  #isClosed = false;

  constructor(parts: ServerParts, listener: FeedListener) {
    this.#parts = parts;
    this.#listener = listener;
    this.#timeline = new Timeline(parts);
    parts.reader.states.listeners.add(this);
  }

  get newest(): State {
    return this.#timeline.newest;
  }

  /** Waits until `newest` has reached the current head of the store. */
  *catchUp(): Steps<void> {
    if (!this.#timeline.isCurrent) yield this.#schedule();
  }

  /** Call when subscriptions may need fewer states. */
  trimSoon(): void {
    void this.#schedule();
  }

  deliver(batch: AnyBatch): void {
    // An erasure that ran before this delivery may have changed this batch too.
    if (this.#parts.reader.states.viewAt(batch.offset - 1) === undefined) return this.#startOver();
    this.#timeline.add(batch);
    void this.#schedule();
    // Continuous writes, as in an import, can starve the job that normally trims.
    if (this.#timeline.bytes > (this.#history?.bytes ?? 0) + UNCHARGED_BYTES) this.#trim();
  }

  reset(): void {
    this.#listener.onEnd();
  }

  close(): void {
    this.#isClosed = true;
    this.#parts.reader.states.listeners.delete(this);
    this.#timeline.close();
    this.#history?.release();
  }

  #startOver(): void {
    this.#timeline.close();
    this.#history?.release();
    this.#history = undefined;
    this.#timeline = new Timeline(this.#parts);
    this.#listener.onGap();
  }

  #schedule(): Promise<void> {
    this.#nextStep ??= this.#parts.scheduler
      .run(this, this.#step())
      .catch((error: unknown) => this.#listener.onEnd(error));
    return this.#nextStep;
  }

  *#step(): Steps<void> {
    this.#nextStep = undefined;
    const timeline = this.#timeline;
    const isAbandoned = (): boolean => this.#isClosed || timeline !== this.#timeline;
    if (isAbandoned()) return;
    if (timeline.isCurrent) return this.#trim();
    this.isRouting = true;
    const routing = this.#route(timeline);
    let routed = routing.next();
    for (; routed.done !== true; routed = routing.next()) {
      yield;
      if (isAbandoned()) break;
    }
    this.isRouting = false;
    if (routed.done === true) this.#append(routed.value);
  }

  *#route(timeline: Timeline): Steps<Step> {
    const step = yield* timeline.stepToHead();
    const runs = { before: new Run(timeline.newest.view), after: new Run(step.to.view) };
    for (const [table, changes] of step.changes)
      yield* each(this.#parts.scheduler, changes, (change) => this.router.route(table, change, runs));
    return step;
  }

  #append(step: Step): void {
    const hasErased = step.to.position.lastErasure !== this.newest.position.lastErasure;
    for (const subscription of this.affected) subscription.fallBehind();
    this.affected.clear();
    this.#timeline.append(step);
    this.#listener.onStep(step, hasErased);
    this.#trim();
  }

  /** Releases the states that no subscription needs, and charges for the others. */
  #trim(): void {
    while (!this.#isClosed) {
      const slowest = this.#slowest();
      const oldest = slowest?.oldest ?? this.newest;
      this.#timeline.keepFrom(oldest);
      if (this.#charge(oldest === this.newest ? undefined : slowest)) return;
      if (oldest === this.newest) return this.#startOver();
      for (const subscription of [...this.lagging].filter((one) => one.oldest === oldest)) {
        subscription.forget();
        this.#listener.onLost(subscription);
      }
    }
  }

  /** Returns false if the charge is refused. If it is revoked later, the next job trims. */
  #charge(slowest: Subscription | undefined): boolean {
    const { bytes } = this.#timeline;
    this.#history?.release();
    this.#history = undefined;
    if (bytes < UNCHARGED_BYTES) return true;
    const userId = slowest?.charge.holders[0]?.userId ?? NOBODY;
    this.#history = this.#parts.memory.charge().share({ userId, abort: () => this.trimSoon() });
    try {
      this.#history.add(bytes);
      return true;
    } catch {
      return false;
    }
  }

  #slowest(): Subscription | undefined {
    let slowest: Subscription | undefined;
    for (const one of this.lagging)
      if (one.oldest!.changeCount < (slowest?.oldest!.changeCount ?? Infinity)) slowest = one;
    return slowest;
  }
}
