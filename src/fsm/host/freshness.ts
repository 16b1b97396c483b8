import type { Runtime } from './runtime.js';

/** Knows when the state of a node was last as new as the leader's. Times are those of the monotonic clock. */
export class Freshness {
  readonly #runtime: Runtime;
  #currentAt = -Infinity;
  /** An index that the leader had at a time. */
  #target: { readonly index: number; readonly at: number } | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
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
    // A restore can lower the index.
    if (this.#target === undefined || index < this.#target.index) this.#target = { index, at };
  }

  onApplied(index: number): void {
    if (this.#target === undefined || index < this.#target.index) return;
    this.confirm(this.hasStarted ? this.#target.at : undefined);
    this.#target = undefined;
  }

  confirm(at = this.#runtime.elapsed()): void {
    this.#currentAt = Math.max(this.#currentAt, at);
  }
}
