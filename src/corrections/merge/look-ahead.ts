import type { Row } from '../../codecs/definitions/index-definition.js';
import { equalRows } from '../../codecs/values/unknown-fields.js';
import { tupleOf, type AnyBatch, type AnyChange } from '../../log/batch.js';
import type { Listener } from '../../log/memory/feed.js';
import { NetChanges, rowId } from '../../log/streams/net-changes.js';
import { changesOfExpiry } from './expired-changes.js';
import { relatedTables, type MergeParts } from './expired-rows.js';
import { mergeFields } from './merge-fields.js';

/** Records the rows that expire in a fork whose clock was advanced, so that a merge can omit those changes. */
export class LookAhead implements Listener {
  readonly #parts: MergeParts;
  /** The changes that expiry made to each row, oldest first. References may be set to null before a deletion. */
  readonly #expired = new Map<string, AnyChange[]>();

  constructor(parts: MergeParts) {
    this.#parts = parts;
    parts.feed.add(this);
  }

  deliver({ changes, at }: AnyBatch): void {
    for (const change of changesOfExpiry(relatedTables(this.#parts), changes, at))
      this.#expired.getOrInsertComputed(rowId(change.table, tupleOf(change.key)), () => []).push(change);
  }

  end(): void {
    this.#expired.clear();
  }

  reset(): void {
    this.#expired.clear();
  }

  /** The net changes of the fork, as if nothing had expired since its clock was first advanced. */
  withoutExpiry(changes: readonly AnyChange[]): readonly AnyChange[] {
    const net = new NetChanges();
    net.add(changes);
    for (const steps of this.#expired.values()) {
      const [first] = steps as [AnyChange];
      const table = this.#parts.engine.tables.get(first.table)!;
      const row = table.rowByKey(table.toPrimaryKey(first.key));
      const restored = steps.reduceRight(revert, row);
      if (!equalRows(row, restored)) net.add([{ ...first, before: row, after: restored }]);
    }
    return net.list();
  }
}

/** Reverts a change made by expiry, but keeps the fork's later writes to the row. */
function revert(row: Row | undefined, { before, after }: AnyChange): Row | undefined {
  if (after === undefined) return row ?? before;
  return row && mergeFields(after, row, before!).merged;
}
