import type { HistoryStamp } from '../../log/history/history-stamp.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { isForLackOfRoom } from '../new-build.js';
import type { ProjectionParts } from '../projections-feature.js';
import { LogPass } from './log-pass.js';

interface Kept {
  readonly pass: LogPass;
  readonly wanted: readonly ProjectionDefinition[];
  readonly stamp: HistoryStamp;
}

/** Keeps a pass between the comparisons and rebuilds of a store, and lends it to one of them at a time. */
export class KeptPass {
  readonly #parts: ProjectionParts;
  #kept: Kept | undefined;
  #releases = 0;

  constructor(parts: ProjectionParts) {
    this.#parts = parts;
  }

  /**
   * Runs work with the kept pass, if that was made for all wanted projections, and otherwise with a new one. If the
   * heap is too small for the work beside the rows of the pass, the work is repeated without them.
   */
  async lend<A>(wanted: readonly ProjectionDefinition[], work: (pass: LogPass) => Promise<A>): Promise<A> {
    const kept = this.#take(wanted);
    const { pass } = kept;
    const releases = this.#releases;
    const result = await work(pass).catch((error: unknown) => {
      const hasRows = pass.last.offset > 0;
      pass.release();
      if (!hasRows || !isForLackOfRoom(error)) throw error;
      return work(pass);
    });
    if (releases === this.#releases && this.#kept === undefined) this.#kept = kept;
    else pass.release();
    return result;
  }

  /** Frees the rows of the pass, at the latest when the work that has borrowed it ends. */
  release(): void {
    this.#releases++;
    this.#kept?.pass.release();
    this.#kept = undefined;
  }

  #take(wanted: readonly ProjectionDefinition[]): Kept {
    const kept = this.#kept;
    this.#kept = undefined;
    if (kept?.stamp.isValid === true && wanted.every((one) => kept.wanted.includes(one))) return kept;
    kept?.pass.release();
    return { pass: new LogPass(this.#parts, wanted), wanted, stamp: this.#parts.retained.stamp() };
  }
}
