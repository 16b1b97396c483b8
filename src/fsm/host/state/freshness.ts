import type { Runtime } from '../runtime.js';

/** A starting node has caught up when it is at most this far behind the leader, in ms. */
const CAUGHT_UP_MS = 1000;

/** Tracks when a node was last up to date with the leader. Times come from the monotonic clock. */
export class Freshness {
  readonly #runtime: Runtime;
  readonly #requestTarget: (() => void) | undefined;
  #currentAt = -Infinity;
  #pausedAt: number | undefined;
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
    return (this.#pausedAt ?? this.#runtime.elapsed()) - this.#currentAt;
  }

  /** Runs work with `ageMs` frozen, since the other nodes also pause for an activation or a restore. */
  async pause<A>(work: () => Promise<A>): Promise<A> {
    this.#pausedAt = this.#runtime.elapsed();
    const { ageMs } = this;
    const result = await work();
    this.#pausedAt = undefined;
    this.confirm(this.#runtime.elapsed() - ageMs);
    return result;
  }

  onLeaderIndex(index: number, at: number): void {
    // A pending target is kept, unless a restore has lowered the leader's index.
    if (this.#target === undefined || index < this.#target.index) this.#target = { index, at };
  }

  onApplied(index: number): void {
    if (this.#target === undefined || index < this.#target.index || this.#pausedAt !== undefined) return;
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
