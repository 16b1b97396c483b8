import { MemoirError, show } from '../../platform/errors.js';
import type { Key } from '../../codecs/keys/key.js';
import { createBatch, type AnyBatch, type AnyChange } from '../../log/batch.js';
import { duplicateKeyError } from '../../log/format/primary-key-migration.js';
import { invertChange } from './diff.js';
import type { Engine } from './engine.js';
import type { TableState } from './table-state.js';
import { equalFields } from '../../codecs/values/equality.js';

/** Applies a batch to the state before it. Uses only `after`, and checks no constraints: the log is authoritative. */
export function applyBatch(engine: Engine, { offset, changes }: Pick<AnyBatch, 'offset' | 'changes'>): void {
  engine.begin();
  try {
    for (const change of changes) applyChange(engine, offset, change);
  } catch (error) {
    engine.rollback(0);
    throw error;
  } finally {
    engine.endTransaction();
  }
}

/**
 * Returns the batch with each `before` taken from the current state. The logged `before` reflects the writer's
 * definitions, so it can differ in its fields, defaults or migrated values.
 */
export function withReplacedRows(engine: Engine, batch: AnyBatch): AnyBatch {
  const changes = batch.changes.map((change) => {
    const table = engine.tables.get(change.table);
    const before = change.before && table?.rowByKey(table.toPrimaryKey(change.key));
    if (before === undefined || before === change.before) return change;
    const { table: name, key, kind, after } = change;
    return { table: name, key, kind, before, after };
  });
  // The fields are listed instead of spread; see `createBatch` for the reason.
  const { offset, at, id, hasGeneratedId, meta, events, sequences } = batch;
  return createBatch({ offset, at, id, hasGeneratedId, meta, changes, events, sequences });
}

/** Applies the inverted changes of a batch in reverse order. */
export function revertBatch(engine: Engine, { offset, changes }: AnyBatch): void {
  applyBatch(engine, { offset, changes: changes.toReversed().map(invertChange) });
}

/** Applies one change in a transaction. @throws `SchemaIncompatible` if `migrate` gave two rows the same key */
export function applyChange(engine: Engine, offset: number, change: AnyChange): void {
  const table = tableOf(engine, offset, change);
  const primaryKey = table.toPrimaryKey(change.key);
  const slot = slotFor(table, primaryKey, offset, change);
  if (!deletesNothing(table, slot, change)) engine.put(table, primaryKey, slot, change.after);
}

/** A stale projection can lack a row that a batch deletes. Skip it: a slot without any row could never be freed. */
function deletesNothing(table: TableState, slot: number, { after }: AnyChange): boolean {
  return after === undefined && (slot < 0 || table.rows.at(slot) === undefined);
}

/** Applies a batch without undo and history, for loading. After the last batch, call `engine.endTransaction()`. */
export function loadBatch(engine: Engine, { offset, changes }: Pick<AnyBatch, 'offset' | 'changes'>): void {
  for (const change of changes) {
    const table = tableOf(engine, offset, change);
    const primaryKey = table.toPrimaryKey(change.key);
    const slot = slotFor(table, primaryKey, offset, change);
    if (!deletesNothing(table, slot, change)) engine.load(table, table.ensureSlot(primaryKey, slot), change.after);
  }
}

/** The slot of the changed row, or −1. Throws if a migration or an alias gave two rows the same key. */
function slotFor(table: TableState, primaryKey: Key, offset: number, { key, before, after }: AnyChange): number {
  const slot = table.slotOf(primaryKey);
  const present = before === undefined && slot >= 0 ? table.rows.at(slot) : undefined;
  const { isMigrated = false, aliases } = table.definition;
  // With an alias, an equal row is not a conflict, because `addTable` reinserts the rows kept for its table.
  if (present !== undefined && (isMigrated || (aliases.length > 0 && !equalFields(present, after!))))
    throw duplicateKeyError(table.name, key, offset, isMigrated ? [] : aliases);
  return slot;
}

/** Returns the table of a change, after preparing the changed row. */
function tableOf(engine: Engine, offset: number, { table: name, after }: AnyChange): TableState {
  const table = engine.tables.get(name);
  if (table === undefined) {
    const problem = `batch ${offset} changes the table ${show(name)}, which is not defined`;
    throw new MemoirError('DefinitionInvalid', problem, { table: name, offset });
  }
  if (after !== undefined) table.prepare(after);
  return table;
}
