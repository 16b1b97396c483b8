// Implements `incrementalErasure`. Only a running erasure knows which rows it removes, and subscriptions emit nothing
// while it runs. So its changes are taken when its batch is published, and are emitted afterwards.
//
// - They apply to the original state before the erasure. A copy that reads a rewritten batch never has that state.
// - They contain nothing erased but the keys of deleted rows, and exist only in the memory of one delivery.
// - A later erasure or a restore discards them. Without them, the stored batch causes a load, or a
//   warning if the subscription lacks `initial`.

import { equalPlain } from '../../codecs/values/equality.js';
import type { AnyBatch, AnyChange } from '../../log/batch.js';
import type { Listener } from '../../log/memory/feed.js';
import { rebuiltBy } from '../../projections/building/projection-versions.js';
import type { CopyState } from './copy-state.js';
import type { SubscriptionParts } from './subscription-parts.js';
import { hasErasedRows, withoutOldRow } from './erased-changes.js';

interface Captured {
  readonly offset: number;
  readonly changes: readonly AnyChange[];
  /** The value of `HistoryChanges.erasures` once this erasure has ended. */
  readonly erasures: number;
}

export class ErasureCapture implements Listener {
  readonly #parts: SubscriptionParts;
  readonly #copy: CopyState;
  /** The newest batch that was published while no erasure held back messages. */
  #sendable: number;
  #captured: Captured | undefined;

  constructor(parts: SubscriptionParts, copy: CopyState) {
    this.#parts = parts;
    this.#copy = copy;
    this.#sendable = parts.log.head;
  }

  deliver(batch: AnyBatch): void {
    if (!this.#parts.erasures.isRunning) this.#sendable = batch.offset;
    else if (hasErasedRows(this.#parts, batch)) this.#captured = this.#capture(batch);
  }

  reset(): void {
    this.#captured = undefined;
    this.#sendable = this.#parts.log.head;
  }

  end(): void {
    // A closed store still delivers its remaining batches.
  }

  /** The changes that replace those of the stored batch at an offset, if any. Each result is returned once. */
  take(offset: number): readonly AnyChange[] | undefined {
    const captured = this.#captured;
    if (captured === undefined || offset < captured.offset) return undefined;
    this.#captured = undefined;
    const isCurrent = offset === captured.offset && captured.erasures === this.#parts.log.historyChanges.erasures;
    return isCurrent ? captured.changes : undefined;
  }

  #capture(batch: AnyBatch): Captured | undefined {
    const parts = this.#parts;
    if (rebuiltBy(batch) !== undefined || !this.#reachesStateBefore(batch.offset)) return undefined;
    // The batch also lists unchanged rows whose history is removed.
    const changes = batch.changes.filter(({ before, after }) => !equalPlain(before, after));
    return {
      offset: batch.offset,
      changes: this.#copy.changesOf({ ...batch, changes }).map((change) => withoutOldRow(parts, change)),
      erasures: parts.log.historyChanges.erasures + 1,
    };
  }

  /** True if the copy lacks only batches that the erasure holds back, and whose rows it does not rewrite. */
  #reachesStateBefore(erasure: number): boolean {
    const { log, erasures } = this.#parts;
    const copy = this.#copy;
    if (copy.outdated.length > 0 || copy.offset < this.#sendable) return false;
    for (let offset = copy.offset + 1; offset < erasure; offset++) {
      const batch = log.find(offset);
      if (batch === undefined || erasures.scrubbed(batch).changes !== batch.changes) return false;
    }
    return true;
  }
}
