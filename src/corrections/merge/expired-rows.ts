import type { Row } from '../../codecs/definitions/index-definition.js';
import { compareKeys, type Key } from '../../codecs/keys/key.js';
import { tupleOf, type AnyBatch, type AnyChange } from '../../log/batch.js';
import { rowId } from '../../log/streams/net-changes.js';
import { SYNC } from '../../platform/scheduling/pacer.js';
import { runStepsNow } from '../../platform/async/steps.js';
import { historyOf } from '../../engine/history/row-history.js';
import { missingKey } from '../../constraints/references/references.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { Committer } from '../../txn/commit/committer.js';
import type { ExpiryParts } from '../../constraints/expiry/expiry-feature.js';
import type { ReferenceParts } from '../../constraints/references/references-feature.js';
import { referencesFrom, rowsDeletedByExpiry, type RelatedTables } from './expired-changes.js';

export type MergeParts = ReferenceParts & ExpiryParts;

export function relatedTables({ engine, settings }: MergeParts): RelatedTables {
  return { tables: engine.tables, references: settings.references };
}

interface MissingRow {
  readonly table: TableState;
  readonly key: Key;
}

/** From this number of rows on, their deletions are searched for in one pass over the batches, not row by row. */
const ONE_PASS_MIN = 16;

/** The missing rows that the retained batches show were deleted by expiry, directly or by cascade. */
export function deletedByExpiry<A extends MissingRow>(parts: MergeParts, missing: readonly A[]): ReadonlySet<A> {
  const related = relatedTables(parts);
  const rows = missing.filter(({ table }) => canExpireWithOthers(related, table.name));
  const deletions = rows.length < ONE_PASS_MIN ? undefined : newestBatches(parts.committer, rows);
  const expired = new Map<number, ReadonlySet<string>>();
  const hasExpired = ({ table, key }: A): boolean => {
    const id = rowId(table.name, key);
    const batch = deletions?.get(id) ?? deletionOf(parts, table, key);
    if (batch === undefined) return false;
    return expired.getOrInsertComputed(batch.offset, () => expiredInOrAfter(related, batch)).has(id);
  };
  return new Set(rows.filter(hasExpired));
}

/**
 * The ids of the expired rows among the missing rows that this batch was the last to change. A row that the batch did
 * not delete must have expired in the open transaction, whose body has written nothing yet.
 */
function expiredInOrAfter(related: RelatedTables, { changes, at }: AnyBatch): ReadonlySet<string> {
  const left = changes.filter(({ after }) => after !== undefined).map(({ table, key }) => rowId(table, tupleOf(key)));
  return new Set([...rowsDeletedByExpiry(related, changes, at), ...left]);
}

/** By the id of each row, the newest batch in memory that has changed it. */
function newestBatches(committer: Committer, rows: readonly MissingRow[]): ReadonlyMap<string, AnyBatch> {
  const wanted = new Set(rows.map(({ table, key }) => rowId(table.name, key)));
  const found = new Map<string, AnyBatch>();
  for (let offset = committer.head; wanted.size > 0; offset--) {
    const batch = committer.find(offset);
    if (batch === undefined) break;
    for (const { table, key } of batch.changes) {
      const id = rowId(table, tupleOf(key));
      if (wanted.delete(id)) found.set(id, batch);
    }
  }
  return found;
}

/** True if a row has a `cascade` reference to a missing row. */
export function isOrphan(related: RelatedTables, { name }: TableState, row: Row): boolean {
  return referencesFrom(related, name, 'cascade').some((one) => missingKey(related.tables, one, row) !== undefined);
}

function canExpireWithOthers(related: RelatedTables, name: string): boolean {
  const targets = new Set([name]);
  for (const table of targets) {
    if (related.tables.get(table)!.definition.expires !== undefined) return true;
    for (const { target } of referencesFrom(related, table, 'cascade')) targets.add(target);
  }
  return false;
}

/** The newest batch that has changed a missing row. */
function deletionOf(parts: MergeParts, table: TableState, key: Key): AnyBatch | undefined {
  const { retained, committer } = parts;
  const pending = [...committer.pendingBatches].findLast(({ changes }) => changes.some((one) => isOf(one, table, key)));
  if (pending !== undefined) return pending;
  const read = { from: retained.floor, to: retained.head, isLastEnough: true };
  const last = runStepsNow(historyOf(parts, { table, key }, read, SYNC)).at(-1);
  return last && retained.find(last.offset);
}

function isOf(change: AnyChange, table: TableState, key: Key): boolean {
  return change.table === table.name && compareKeys(table.toPrimaryKey(change.key), key) === 0;
}
