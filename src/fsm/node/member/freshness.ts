import type { Runtime } from '../runtime.js';

/** A starting node has caught up when it is at most this far behind the leader, in ms. */
const CAUGHT_UP_MS = 1000;

/** Tracks when a node was last up to date with the leader. Times come from the monotonic clock. */
export class Freshness {
  readonly #runtime: Runtime;
  readonly #requestTarget: (() => void) | undefined;
  #currentAt = -Infinity;
  /** How long the node took to reach the last target, in ms. */
  #lagMs = Infinity;
  /** The index that the node must reach next, and the time at which the leader had it. */
  #target: { readonly index: number; readonly at: number } | undefined;

  constructor(runtime: Runtime, requestTarget?: () => void) {
    this.#runtime = runtime;
    this.#requestTarget = requestTarget;
  }

  /** Whether the node has caught up once. */
  get hasStarted(): boolean {
    return this.#currentAt > -Infinity;
  }

  /** By how much the state may be out of date, in ms. */
  get ageMs(): number {
    return this.#runtime.elapsed() - this.#currentAt;
  }

  onLeaderIndex(index: number, at: number): void {
    this.#target ??= { index, at };
  }

  onApplied(index: number): void {
    if (this.#target === undefined || index < this.#target.index) return;
    const lagMs = this.#runtime.elapsed() - this.#target.at;
    // The leader has moved on meanwhile, so a starting node takes another target as long as it gains on the leader.
    if (this.hasStarted || lagMs >= this.#lagMs) this.confirm(this.#target.at);
    else if (lagMs <= CAUGHT_UP_MS) this.confirm();
    else this.#requestTarget?.();
    this.#lagMs = lagMs;
    this.#target = undefined;
  }

  confirm(at = this.#runtime.elapsed()): void {
    this.#currentAt = Math.max(this.#currentAt, at);
  }
}
