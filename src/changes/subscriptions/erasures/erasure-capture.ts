// Gives a subscription an erasure as changes, so that it needs no load.
//
// Only a running erasure knows which rows it removes, and subscriptions emit nothing while it runs. So its changes are
// taken when its batch is published, and are emitted afterwards.
//
// - They apply to the original state before the erasure, and a rewritten batch can lack a deletion. So the changes of
//   the unsent batches that it rewrites are taken too, and are emitted in their erased form.
// - Its own changes contain nothing erased but the keys of deleted rows. All exist only in the memory of one delivery.
// - A restore discards them, and so does an erasure that finds the subscriber too far behind. Without them, the stored
//   batch causes a load, or a warning if the subscription lacks `initial`.

import { equalPlain } from '../../../codecs/values/equality.js';
import type { AnyBatch, AnyChange } from '../../../log/batch.js';
import type { Listener } from '../../../log/memory/feed.js';
import { rebuiltBy } from '../../../projections/building/projection-versions.js';
import type { CopyState } from '../delivery/copy-state.js';
import { tablesOutdatedBy } from '../positions/copy-validity.js';
import type { Emitter } from '../delivery/emitter.js';
import { hasErasedRows, withoutOldRow } from './erased-changes.js';
import { erasedChanges } from './erased-message.js';
import type { TermParts } from '../handlers/waiting-messages.js';

/** Limits the unsent batches that are searched in one turn, unless `maxUnacked` is higher. */
const UNSENT_MAX = 1000;

interface CaptureParts extends Pick<TermParts, 'parts' | 'settings'> {
  readonly emitter: Emitter;
}

interface Captured {
  readonly changes: readonly AnyChange[];
  /** Only for an erasure's own changes: the value of `HistoryChanges.erasures` once it has ended. */
  readonly erasures?: number;
}

export class ErasureCapture implements Listener {
  readonly #parts: CaptureParts;
  readonly #copy: CopyState;
  /** The newest batch that the present erasure, if any, does not hold back. */
  #sendable: number;
  /** By offset. */
  readonly #captured = new Map<number, Captured>();

  constructor(parts: CaptureParts, copy: CopyState) {
    this.#parts = parts;
    this.#copy = copy;
    this.#sendable = parts.parts.log.head;
  }

  deliver(batch: AnyBatch): void {
    const { parts } = this.#parts;
    if (parts.erasures.isRunning) {
      if (!hasErasedRows(parts, batch)) return;
      if (rebuiltBy(batch) === undefined && this.#captureUnsent(batch.offset)) this.#captureErasure(batch);
      else this.#captured.clear();
    }
    this.#sendable = batch.offset;
  }

  reset(): void {
    this.#captured.clear();
    this.#sendable = this.#parts.parts.log.head;
  }

  /** The changes that replace those of a stored batch, if any. */
  changesOf(stored: AnyBatch): readonly AnyChange[] | undefined {
    const { parts } = this.#parts;
    const captured = this.#captured.get(stored.offset);
    if (captured === undefined) return undefined;
    const isCurrent = captured.erasures === parts.log.historyChanges.erasures;
    return isCurrent ? captured.changes : erasedChanges(parts, captured.changes, stored.changes);
  }

  forgetPassed(): void {
    for (const offset of this.#captured.keys()) if (offset <= this.#copy.offset) this.#captured.delete(offset);
  }

  #captureErasure(batch: AnyBatch): void {
    const { parts } = this.#parts;
    // The batch also lists unchanged rows whose history is removed.
    const changes = batch.changes.filter(({ before, after }) => !equalPlain(before, after));
    this.#captured.set(batch.offset, {
      changes: this.#copy.changesOf({ ...batch, changes }).map((change) => withoutOldRow(parts, change)),
      erasures: parts.log.historyChanges.erasures + 1,
    });
  }

  /** Returns false if the copy cannot reach the state before the erasure. */
  #captureUnsent(erasure: number): boolean {
    const { parts, settings, emitter } = this.#parts;
    const copy = this.#copy;
    const limit = emitter.unacked < settings.maxUnacked ? Math.max(UNSENT_MAX, settings.maxUnacked) : 0;
    if (copy.outdated.length > 0 || this.#sendable - copy.offset > limit) return false;
    for (let offset = copy.offset + 1; offset < erasure; offset++) {
      if (this.#captured.has(offset)) continue;
      const batch = parts.log.find(offset);
      if (batch === undefined) return false;
      if (parts.erasures.redacted(batch).changes === batch.changes) continue;
      if (tablesOutdatedBy(parts, batch).length > 0) return false;
      this.#captured.set(offset, { changes: copy.changesOf(batch) });
    }
    return true;
  }
}
