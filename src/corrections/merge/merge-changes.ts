import { equalRows } from '../../codecs/values/unknown-fields.js';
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

type FoundVersions = Versions & Pick<RowWrite, 'hasExpiredWithOthers'>;

export interface MergeRules {
  readonly resolve: AnyResolve | undefined;
  /** Whether to assume that a missing row past its expiry time was deleted by expiry, and so may be restored. */
  readonly presumesExpiry: boolean;
}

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
  const { writes, ...found } = planMerge(parts, tx, changes, { resolve, presumesExpiry: true });
  writeRows(parts, tx, writes);
  return found;
}

/** Computes the rows that a merge writes. A further change of a row is merged into the result of those before it. */
export function planMerge(
  parts: MergeParts,
  tx: OpenTransaction,
  changes: readonly TheirChange[],
  { resolve, presumesExpiry }: MergeRules,
): MergePlan {
  const found: FoundConflicts = { conflicts: [], resolved: [] };
  const byRow = new Map<string, FoundVersions[]>();
  for (const one of versionsOf(parts, tx, changes))
    byRow.getOrInsertComputed(rowId(one.table.name, one.key), () => []).push(one);
  const writes: RowWrite[] = [];
  for (const steps of byRow.values()) {
    const { table, key, ours, hasExpiredWithOthers } = steps[0]!;
    const merger = new RowMerger(tx, resolve, found);
    let row = presumesExpiry || !mayLive(steps, tx.at) ? ours : table.rowByKey(key);
    for (const step of steps) row = merger.merge({ ...step, ours: row });
    if (!presumesExpiry && equalRows(row, table.rowByKey(key))) continue;
    if (!merger.hasOpenConflict) writes.push({ table, key, row, hasExpiredWithOthers });
  }
  return { ...found, writes };
}

/** True if their changes could revive an expired row, which we may have changed or deleted before it expired. */
function mayLive(steps: readonly Versions[], at: number): boolean {
  return steps.some(({ table, theirs }) => theirs !== undefined && !isExpired(table, theirs, at));
}

/** Looks up our version of each row. One that expiry has deleted counts as unchanged. */
export function versionsOf(
  parts: MergeParts,
  tx: OpenTransaction,
  changes: readonly TheirChange[],
): readonly FoundVersions[] {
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
