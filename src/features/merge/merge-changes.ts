import type { AnyChange } from '../../log/batch.js';
import { rowId } from '../../log/streams/net-changes.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { AnyResolve, FoundConflicts } from './conflicts.js';
import { isExpired } from './expired-changes.js';
import { deletedByExpiry, type MergeParts } from './expired-rows.js';
import { RowMerger, type Versions } from './row-merger.js';
import { writeRows, type RowWrite } from './write-rows.js';

/** A change of the other side: `before` is the base, and `after` is theirs. */
export type TheirChange = Omit<AnyChange, 'kind'>;

/** A merge that is computed, but not written. */
export interface MergePlan extends FoundConflicts {
  readonly writes: readonly RowWrite[];
}

/**
 * Merges changes by field into a transaction that has written nothing yet. The caller leaves out derived tables.
 *
 * @throws the errors of constraints; the transaction must then be rolled back
 */
export function mergeChanges(
  parts: MergeParts,
  tx: OpenTransaction,
  changes: readonly TheirChange[],
  resolve?: AnyResolve,
): FoundConflicts {
  const { writes, ...found } = planMerge(parts, tx, changes, resolve);
  writeRows(parts, tx, writes);
  return found;
}

/** Computes the rows that a merge writes. A further change of a row is merged into the result of those before it. */
export function planMerge(
  parts: MergeParts,
  tx: OpenTransaction,
  changes: readonly TheirChange[],
  resolve: AnyResolve | undefined,
): MergePlan {
  const merger = new RowMerger(tx, resolve);
  const writes = new Map<string, RowWrite>();
  for (const versions of versionsOf(parts, tx, changes)) {
    const { table, key } = versions;
    const id = rowId(table.name, key);
    const earlier = writes.get(id);
    const row = merger.merge(earlier === undefined ? versions : { ...versions, ours: earlier.row });
    writes.set(id, { table, key, row, hasExpiredWithOthers: (earlier ?? versions).hasExpiredWithOthers });
  }
  return { ...merger.found, writes: [...writes.values()] };
}

/** Looks up our version of each row. One that expiry has deleted counts as unchanged. */
export function versionsOf(
  parts: MergeParts,
  tx: OpenTransaction,
  changes: readonly TheirChange[],
): readonly (Versions & Pick<RowWrite, 'hasExpiredWithOthers'>)[] {
  const rows = changes.map((change) => {
    const table = tx.engine.tables.get(change.table)!;
    const key = table.toPrimaryKey(change.key);
    return {
      table,
      key,
      base: change.before,
      ours: table.rowByKey(key),
      theirs: change.after,
      hasExpiredWithOthers: false,
    };
  });
  for (const row of rows) if (isExpired(row.table, row.base, tx.at)) row.ours ??= row.base;
  const missing = rows.filter(({ base, ours }) => base !== undefined && ours === undefined);
  for (const row of deletedByExpiry(parts, missing)) {
    row.ours = row.base;
    row.hasExpiredWithOthers = true;
  }
  return rows;
}
