import { assert } from '../../platform/assert.js';
import { ExpressionIndex } from '../indexes/expression-index.js';
import type { TableIndex } from '../indexes/table-index.js';
import type { Engine } from '../tables/engine.js';
import type { TableState } from '../tables/table-state.js';
import { checkAgainstRows } from './check-against-rows.js';
import { checkHistory } from './check-history.js';
import { checkCachedRows, checkTree, treeEntries } from './check-tree.js';

/** Checks the tables, indexes and history of an engine against each other. @throws `Defect` */
export function checkEngine(engine: Engine): void {
  assert(engine.savepoint === 0, 'no transaction is running');
  for (const table of engine.tables.values()) checkTable(table, engine.floor);
}

/** @param floor the oldest version that readers can see */
function checkTable(table: TableState, floor: number): void {
  const { rows, registry } = table;
  checkRows(table);
  checkVersions(table);
  for (const { index, hasConflicts, indexedRowAt } of registry.builds) {
    if (!hasConflicts) checkIndex(index, table);
    // An index being built does not have the rows' version numbers, so compare only the current state.
    checkAgainstRows([{ index, since: Number.MAX_SAFE_INTEGER }], rows.length, (slot) => [[0, indexedRowAt(slot)]]);
  }
  for (const index of table.indexes) checkIndex(index, table);
  const sinceOf = (index: TableIndex): number => Math.max(floor, registry.readableFrom.get(index)?.version ?? 0);
  const indexes = table.indexes.map((index) => ({ index, since: sinceOf(index) }));
  checkAgainstRows(indexes, rows.length, (slot) => table.versionsOf(slot));
}

function checkRows(table: TableState): void {
  const { rows, rowSize } = table;
  const { free, deleted, hashed } = table.slots;
  let live = 0;
  let bytes = 0;
  for (const [slot, row] of rows.entries()) {
    assert(table.newestWrite(slot) === -1, 'no slot refers to the rollback log after its transaction');
    if (row === undefined) continue;
    live++;
    if (rowSize.isMeasured) bytes += rowSize.of(row);
    assert(table.checkedSize(slot) === 0 || table.checkedSize(slot) === rowSize.of(row), 'a row has its checked size');
    assert(table.slotOf(table.keyOf(row)) === slot, 'the hash table finds every row');
  }
  assert(live === table.rowCountAt(Infinity), 'the row count is correct');
  assert(bytes === rowSize.current, 'the size of all rows is correct');
  assert(hashed === live + deleted, 'the hash table has current and old rows');
  assert(free.length + live + deleted === rows.length, 'no slot is lost');
  for (const slot of free) {
    const versions = table.versionsOf(slot);
    assert(rows.at(slot) === undefined && versions.length === 1 && versions[0]![0] === -1, 'a free slot is empty');
  }
}

/** Throws if the old versions of a table's rows are out of order, or differ from its counts. */
function checkVersions(table: TableState): void {
  let kept = 0;
  let deleted = 0;
  for (const [slot, row] of table.rows.entries()) {
    const versions = table.versionsOf(slot);
    for (let i = 1; i < versions.length; i++)
      assert(versions[i - 1]![0] < versions[i]![0], 'the versions of a row are in order');
    kept += versions.length - 1;
    if (row === undefined && versions.length > 1) deleted++;
  }
  assert(kept === table.retainedVersions, 'every old row version belongs to a slot');
  assert(deleted === table.slots.deleted, 'every deleted row that has a slot has old versions');
}

function checkIndex(index: TableIndex, { rows, definition }: TableState): void {
  const { tree, hashedKeys } = index;
  // Check the cache first: `checkTree` inserts pending entries, which invalidates cached leaves.
  checkCachedRows(tree.leaves, rows);
  checkTree(tree);
  checkHistory(index.history);
  if (index instanceof ExpressionIndex) checkOwners(index);
  if (hashedKeys === undefined) return;
  assert(hashedKeys === tree.size, 'the hash table has no other entries');
  // While duplicates are possible, the hash finds only one row per key.
  if (index.possibleDuplicates !== undefined) return;
  for (const [ref] of treeEntries(tree)) {
    const fullKey = index.fullKey(ref);
    const key = fullKey.slice(0, fullKey.length - definition.primaryKey.length);
    assert(index.findSlot(key) === index.slotOf(ref), 'the hash table finds every key of a unique index');
  }
}

function checkOwners(index: ExpressionIndex): void {
  const owned = index.refs.flatMap((refs, slot) => (refs ?? []).filter((ref) => index.slotOf(ref) === slot));
  const entries = Array.from(treeEntries(index.tree), ([ref]) => ref);
  const isComplete = owned.length === entries.length && new Set([...owned, ...entries]).size === owned.length;
  assert(isComplete, 'every entry belongs to exactly one row');
}
