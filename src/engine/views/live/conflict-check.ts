import type { AnyBatch, AnyChange } from '../../../log/batch.js';
import { isStackFull } from '../../../platform/runtime/stack-guard.js';
import { ReadRanges } from './read-ranges.js';
import type { Read } from '../read-set.js';

/** Finds changes that conflict with a query: the row before or after has a key in a range that the query read. */
export class ConflictCheck {
  readonly #ranges = new ReadRanges<true>();

  constructor(readonly reads: readonly Read[]) {
    for (const read of reads) this.#ranges.add(read, true);
  }

  firstConflict({ changes }: AnyBatch): AnyChange | undefined {
    return changes.find((change) => this.isConflict(change));
  }

  isConflict(change: AnyChange): boolean {
    let isRead = false;
    try {
      this.#ranges.findReaders(change, () => (isRead = true));
    } catch (error) {
      if (isStackFull(error)) throw error;
      // Assume a conflict. Computing keys can fail for rows written before the index was added or after its drop.
      return true;
    }
    return isRead;
  }
}
