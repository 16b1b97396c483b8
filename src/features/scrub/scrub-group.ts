import { ScrubQueue } from './scrub-queue.js';
import type { ScrubStats } from './scrub-types.js';

/** The most closed stores whose results are remembered. The others are scrubbed again when they open. */
const REMEMBERED_MAX = 20_000;

/** What the tenants of a process share, so that they are scrubbed one at a time, and not at each opening. */
export class ScrubGroup {
  readonly queue = new ScrubQueue();
  /** By lineage, in the order in which the stores have closed. */
  readonly #results = new Map<string, readonly ScrubStats[]>();

  remember(lineage: string, results: readonly ScrubStats[]): void {
    // A skipped projection is tried again, since another process may rebuild it meanwhile.
    const compared = results.filter(({ offset }) => offset !== undefined);
    this.#results.set(lineage, compared);
    const [oldest] = this.#results.keys();
    if (this.#results.size > REMEMBERED_MAX) this.#results.delete(oldest!);
  }

  /** The results of the stores that have closed. */
  remembered(): readonly ScrubStats[] {
    return [...this.#results.values()].flat();
  }

  /** Returns the results of a store that opens again, and forgets them. */
  take(lineage: string): readonly ScrubStats[] {
    const results = this.#results.get(lineage) ?? [];
    this.#results.delete(lineage);
    return results;
  }
}

/** The group of a tenant's log; undefined for other logs. */
export function scrubGroupOf(log: object): ScrubGroup | undefined {
  return (log as { readonly scrubGroup?: ScrubGroup }).scrubGroup;
}
