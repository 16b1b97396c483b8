import type { SchemaMapping } from '../../codecs/evolution/schema-mapping.js';
import { missedEntry, storedVersion } from '../../log/system-catalog/projection-versions.js';
import type { Sequences } from '../../log/system-catalog/sequences.js';
import type { ProjectionGaps } from './projection-gaps.js';
import type { SeenBatches } from './seen-batches.js';

/** Tells writers and rebuilds whether the newest rows of a projection need a rebuild, and of which kind. */
export class HeadStatus {
  readonly #gaps: () => ProjectionGaps;
  readonly #seen: () => SeenBatches;

  /** The trackers are functions, because a reload replaces them. */
  constructor(gaps: () => ProjectionGaps, seen: () => SeenBatches) {
    this.#gaps = gaps;
    this.#seen = seen;
  }

  /** True if a projection has neither missed batches nor unmigrated input. */
  isUpToDate(projection: string): boolean {
    return !this.hasMissedBatches(projection) && !this.isMigrating(projection);
  }

  hasMissedBatches(projection: string): boolean {
    return this.#gaps().isOpen(projection) || this.#seen().leftOverSince.has(projection);
  }

  /** The first batch that a projection has missed since it was last up to date; NaN if there is none. */
  firstMissed(projection: string): number {
    return this.#seen().leftOverSince.get(projection) ?? this.#gaps().openSince(projection);
  }

  /** True if other processes of this release may have other rows of a projection, so that its rebuild must be whole. */
  wasInterrupted(projection: string): boolean {
    return this.#seen().interruptions.has(projection) || this.#seen().mismatched.has(projection);
  }

  /** The sequences to save in a snapshot. A projection whose rows differ from the writer's is marked as stale. */
  withMismatchesMarked(sequences: Sequences): Sequences {
    const marks = [...this.#seen().mismatched].flatMap((name) => {
      const version = storedVersion(sequences, name);
      return version === undefined ? [] : [missedEntry({ name, version })];
    });
    return marks.length === 0 ? sequences : new Map([...sequences, ...marks]);
  }

  /** The schemas of the releases that have interrupted a projection. */
  interruptionsOf(projection: string): Iterable<SchemaMapping> {
    return this.#seen().interruptions.get(projection) ?? [];
  }

  isMigrating(projection: string): boolean {
    return this.#gaps().isMigrating(projection);
  }
}
