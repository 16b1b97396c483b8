import { equalPlain } from '../../codecs/values/equality.js';
import type { AnyChange } from '../../log/batch.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { UntypedTableReader } from '../../engine/views/table-reader.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { ReadContext } from '../../engine/views/read-context.js';
import type { Projector } from '../projector.js';
import { changeOf } from '../../txn/writes/row-change.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { StandaloneProjection } from './standalone-projection.js';
import { backfillEntry } from '../../log/system-catalog/projection-dependencies.js';

/**
 * Replaces the rows of a group of projections by the rebuilt ones, writing only rows that differ. Other projections
 * that read their tables fold these changes. Returns all changes.
 */
export function replaceTables(
  tx: OpenTransaction,
  rebuilt: StandaloneProjection,
  projector: Projector,
): readonly AnyChange[] {
  const { definition, group } = rebuilt;
  for (const name of group.flatMap(({ tables }) => [...tables.keys()])) {
    replaceRows(tx, tx.engine.tables.get(name)!, rebuilt.engine.tables.get(name)!);
  }
  projector.recordVersions(tx, definition.name);
  // Tells the search for changed folds that these rows were not folded from this batch.
  for (const { name } of group.slice(1)) tx.recordSequence(...backfillEntry(name, 'done'));
  return projector.fold(tx, tx.engine.changes(changeOf), [], group);
}

/** Writes in the order of keys, so that every replica makes the same batch. */
export function replaceRows(tx: OpenTransaction, into: TableState, from: TableState): void {
  const { engine } = tx;
  const wanted = [...new UntypedTableReader(from, HEAD_SCOPE).scan()];
  for (const row of Array.from(new UntypedTableReader(into, tx).scan())) {
    const key = into.keyOf(row);
    if (from.slotOf(key) < 0 || from.rows.at(from.slotOf(key)) === undefined) engine.remove(into, into.slotOf(key));
  }
  for (const row of wanted) {
    const key = into.keyOf(row);
    const slot = into.slotOf(key);
    if (slot >= 0 && equalPlain(into.rows.at(slot), row)) continue;
    into.prepare(row);
    engine.put(into, key, into.slotOf(key), row);
  }
}

/** Reads the head of an engine that nobody writes to meanwhile. */
export const HEAD_SCOPE: ReadContext = {
  version: Infinity,
  offset: 0,
  lineage: '',
  snapshotVersion: () => Infinity,
  assertOpen: () => {},
  readSet: undefined,
  filterRows: Infinity,
  warn: () => {},
};

/** The projections, with the one of the same name replaced. */
export function withReplaced(
  projections: readonly ProjectionDefinition[],
  by: ProjectionDefinition,
): readonly ProjectionDefinition[] {
  return projections.map((one) => (one.name === by.name ? by : one));
}
