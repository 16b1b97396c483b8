import { changesOfBody, isExpired } from '../../../corrections/merge/expired-changes.js';
import { relatedTables } from '../../../corrections/merge/expired-rows.js';
import { upgradeStatus } from '../../../log/system-catalog/upgrade-progress.js';
import type { FullParts } from '../../../store/full-parts.js';
import { kindOf, type AnyBatch, type AnyChange } from '../../../log/batch.js';
import { erasesOf } from '../../../log/erasure/erasure-batch.js';
import { roleOf } from '../../../codecs/schema/table-roles.js';

/** True for the tables of the fork that the program writes, and for its timers. */
export function isProgramTable(parts: FullParts, table: string): boolean {
  return parts.engine.tables.has(table) && roleOf(parts, table).replay === 'repeat';
}

/** False for the tables in which a ready-made fold keeps its intermediate results, such as `totals.sums`. */
export function isProjectionTable({ settings }: FullParts, table: string): boolean {
  const owner = settings.projections.find(({ tables }) => tables.has(table));
  return owner !== undefined && !(owner.tables.has(owner.name) && table.startsWith(`${owner.name}.`));
}

/** True if a batch changed only timers and internal tables, which means that it deleted no expired rows. */
export function isBookkeeping(parts: FullParts, { changes, events }: AnyBatch): boolean {
  const repeated = programTableChanges(parts, { changes });
  return events.length === 0 && repeated.every(({ table }) => roleOf(parts, table).owner === 'timers');
}

export function isUpgrade({ meta: { upgrade }, sequences }: AnyBatch): boolean {
  return typeof upgrade === 'string' && upgradeStatus(sequences, upgrade) !== undefined;
}

/** True for erasures and upgrades. They delete no expired rows first, and can change them like any others. */
export function ranWithoutExpiry(batch: AnyBatch): boolean {
  return isUpgrade(batch) || erasesOf(batch) !== undefined;
}

/** True if the fork must repeat all changes of a batch, and expire no rows itself. */
export function isCopiedWhole(parts: FullParts, batch: AnyBatch): boolean {
  return ranWithoutExpiry(batch) || renewsReferencedRow(parts, batch);
}

/**
 * True if a batch reinserted an expired row that other rows can reference. If it also reinserted those rows unchanged,
 * the log shows no change for them. The fork must then copy the batch's deletions instead of running its own expiry.
 */
function renewsReferencedRow({ engine, settings }: FullParts, { changes, at }: AnyBatch): boolean {
  return changes.some(
    ({ table, before, after }) =>
      after !== undefined &&
      settings.references.to(table).length > 0 &&
      isExpired(engine.tables.get(table)!, before, at),
  );
}

/** All changes of the program's tables, including those that expiry has made. */
export function programTableChanges(parts: FullParts, { changes }: Pick<AnyBatch, 'changes'>): readonly AnyChange[] {
  return changes.filter(({ table }) => isProgramTable(parts, table));
}

/** The changes that the program has made in a batch. The fork folds its own projections and expires its own rows. */
export function programChanges(parts: FullParts, batch: Pick<AnyBatch, 'changes' | 'at'>): readonly AnyChange[] {
  const changes = programTableChanges(parts, batch);
  if (!changes.some(({ table, before }) => isExpired(parts.engine.tables.get(table)!, before, batch.at)))
    return changes;
  const ofBody = changesOfBody(relatedTables(parts), changes, batch.at);
  return ofBody.map((change) => ({ ...change, kind: kindOf(change.before, change.after) }));
}
