import type { Log } from '../../log/log.js';
import { ScrubQueue } from './scrub-queue.js';
import type { ScrubStats } from './scrub-types.js';

/** The most closed stores whose results are remembered. The others are scrubbed again when they open. */
const REMEMBERED_MAX = 20_000;

type LogHead = Pick<Log, 'lineage' | 'head'>;

/** What the tenants of a process share, so that they are scrubbed one at a time, and not at each opening. */
export class ScrubGroup {
  readonly queue = new ScrubQueue();
  /** By lineage, in the order in which the stores have closed. */
  readonly #closed = new Map<string, { readonly head: number; readonly results: readonly ScrubStats[] }>();

  remember({ lineage, head }: LogHead, results: readonly ScrubStats[]): void {
    // A skipped projection is tried again, since another process may rebuild it meanwhile.
    const compared = results.filter(({ offset }) => offset !== undefined);
    this.#closed.set(lineage, { head, results: compared });
    const [oldest] = this.#closed.keys();
    if (this.#closed.size > REMEMBERED_MAX) this.#closed.delete(oldest!);
  }

  /** The results of the stores that have closed. */
  remembered(): readonly ScrubStats[] {
    return [...this.#closed.values()].flatMap(({ results }) => results);
  }

  /** Forgets the results of a store that opens again, and returns the verified ones, unless it has new batches. */
  take({ lineage, head }: LogHead): readonly ScrubStats[] {
    const closed = this.#closed.get(lineage);
    this.#closed.delete(lineage);
    return closed?.head === head ? closed.results.filter(({ state }) => state === 'verified') : [];
  }
}

/** The group of a tenant's log; undefined for other logs. */
export function scrubGroupOf(log: object): ScrubGroup | undefined {
  return (log as { readonly scrubGroup?: ScrubGroup }).scrubGroup;
}
