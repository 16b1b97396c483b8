import type { Log } from '../../log/log.js';

/** The most closed stores that are remembered. The others are verified again when they open. */
const REMEMBERED_MAX = 20_000;

type LogHead = Pick<Log, 'lineage' | 'head'>;

/** The projections that a process has verified in its closed tenants, so that they can reopen without that work. */
export class VerifiedStores {
  /** By lineage, in the order in which the stores have closed. */
  readonly #closed = new Map<string, { readonly head: number; readonly projections: readonly string[] }>();

  remember({ lineage, head }: LogHead, projections: readonly string[]): void {
    this.#closed.set(lineage, { head, projections });
    const [oldest] = this.#closed.keys();
    if (this.#closed.size > REMEMBERED_MAX) this.#closed.delete(oldest!);
  }

  /** Forgets a store that opens again, and returns its verified projections, unless another process has written. */
  take({ lineage, head }: LogHead): readonly string[] {
    const closed = this.#closed.get(lineage);
    this.#closed.delete(lineage);
    return closed?.head === head ? closed.projections : [];
  }
}
