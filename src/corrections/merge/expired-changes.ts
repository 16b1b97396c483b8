import type { Row } from '../../codecs/definitions/index-definition.js';
import { equalRows, keepUnknownFields } from '../../codecs/values/unknown-fields.js';
import { tupleOf, type AnyBatch, type AnyChange } from '../../log/batch.js';
import { rowId } from '../../log/streams/net-changes.js';
import type { Engine } from '../../engine/tables/engine.js';
import { referencedKey, type References, type TableReference } from '../../constraints/references/references.js';
import type { TableState } from '../../engine/tables/table-state.js';

/** The tables of a store, and the references between them. */
export interface RelatedTables {
  readonly tables: Engine['tables'];
  readonly references: References;
}

/** True if a row of a table expires at a time or earlier. */
export function isExpired({ definition }: TableState, row: Row | undefined, at: number): boolean {
  const until = definition.expires === undefined ? undefined : row?.[definition.expires];
  return until !== undefined && until !== null && Number(until) <= at;
}

/** A table's references with the given `onDelete` action. */
export function referencesFrom(
  { references }: RelatedTables,
  table: string,
  action: TableReference['onDelete'],
): readonly TableReference[] {
  return references.from(table).filter(({ onDelete }) => onDelete === action);
}

/** The ids of the rows that were deleted before the body of a batch ran: those expired by `at`, and their cascades. */
export function rowsDeletedByExpiry(
  related: RelatedTables,
  changes: AnyBatch['changes'],
  at: number,
): ReadonlySet<string> {
  const deleted = new Set<string>();
  const referrers = new Map<string, string[]>();
  for (const { table, key, before } of changes) {
    if (before === undefined) continue;
    if (isExpired(related.tables.get(table)!, before, at)) deleted.add(rowId(table, tupleOf(key)));
    for (const reference of referencesFrom(related, table, 'cascade')) {
      const target = referencedId(reference, before);
      if (target === undefined) continue;
      referrers.getOrInsertComputed(target, () => []).push(rowId(table, tupleOf(key)));
    }
  }
  for (const id of deleted) for (const referrer of referrers.get(id) ?? []) deleted.add(referrer);
  return deleted;
}

/**
 * The changes that a transaction's body made, relative to the state after expiry. Its batch also contains the changes
 * of expiry at `at`, combined with the body's where both changed the same row.
 */
export function changesOfBody(related: RelatedTables, changes: AnyBatch['changes'], at: number): readonly AnyChange[] {
  const deleted = rowsDeletedByExpiry(related, changes, at);
  if (deleted.size === 0) return changes;
  return changes
    .map((change) => ({ ...change, before: afterExpiry(related, deleted, change) }))
    .filter(({ before, after }) => !equalRows(before, after));
}

/** The other part of a batch: the changes that expiry made before the body ran. */
export function changesOfExpiry(
  related: RelatedTables,
  changes: AnyBatch['changes'],
  at: number,
): readonly AnyChange[] {
  const deleted = rowsDeletedByExpiry(related, changes, at);
  return changes
    .map((change) => ({ ...change, after: afterExpiry(related, deleted, change) }))
    .filter(({ before, after }) => before !== after);
}

function afterExpiry(
  related: RelatedTables,
  deleted: ReadonlySet<string>,
  { table, key, before }: AnyChange,
): Row | undefined {
  if (before === undefined || deleted.has(rowId(table, tupleOf(key)))) return undefined;
  const cleared = referencesFrom(related, table, 'setNull')
    .filter((reference) => deleted.has(referencedId(reference, before) ?? ''))
    .flatMap(({ fields }) => fields.map((field) => [field, null] as const));
  if (cleared.length === 0) return before;
  const row = { ...before, ...Object.fromEntries(cleared) };
  keepUnknownFields(before, row);
  return row;
}

function referencedId(reference: TableReference, row: Row): string | undefined {
  const key = referencedKey(reference, row);
  return key && rowId(reference.target, key);
}
