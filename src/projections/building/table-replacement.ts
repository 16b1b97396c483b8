import type { Engine } from '../../engine/tables/engine.js';
import type { AnyChange } from '../../log/batch.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { UntypedTableReader } from '../../engine/views/table-reader.js';
import type { TableState } from '../../engine/tables/table-state.js';
import type { ReadContext } from '../../engine/views/read-context.js';
import type { Projector } from '../projector.js';
import { changeOf } from '../../txn/writes/row-change.js';
import type { OpenTransaction } from '../../txn/transaction.js';
import type { StandaloneProjection } from './standalone-projection.js';
import { TableComparison } from './table-comparison.js';
import { backfillEntry } from '../../log/system-catalog/projection-dependencies.js';

/**
 * Replaces the rows of a group of projections by the rebuilt ones, writing only rows that differ. Other projections
 * that read their tables fold these changes. Returns all changes.
 */
export function replaceTables(
  tx: OpenTransaction,
  rebuilt: StandaloneProjection,
  projector: Projector,
  comparisons?: ReadonlyMap<string, TableComparison>,
): readonly AnyChange[] {
  const { definition, group } = rebuilt;
  for (const name of tablesOfGroup(rebuilt)) {
    const comparison = comparisons?.get(name);
    if (comparison !== undefined) comparison.write(tx.engine);
    else replaceRows(tx, tx.engine.tables.get(name)!, rebuilt.engine.tables.get(name)!);
  }
  projector.recordVersions(tx, definition.name);
  // Tells `planRelease` and the verification that these rows were rebuilt, not folded from this batch.
  for (const { name } of group.slice(1)) tx.recordSequence(...backfillEntry(name, 'done'));
  return projector.fold(tx, tx.engine.changes(changeOf), [], group);
}

/** Compares the rebuilt tables with the store's, in steps, so that `replaceTables` has little left to compare. */
export function* compareTables(
  store: Engine,
  rebuilt: StandaloneProjection,
  comparisons: Map<string, TableComparison>,
): Generator<undefined> {
  for (const name of tablesOfGroup(rebuilt)) {
    const from = rebuilt.engine.tables.get(name)!;
    const { tree } = from.indexes.find(({ plan }) => plan.name === 'primaryKey')!;
    // Update the index in steps first, or the scan would sort all keys in its first step.
    for (; tree.isBehind; tree.catchUp()) yield undefined;
    const comparison = new TableComparison(store.tables.get(name)!, from);
    yield* comparison.compare(new UntypedTableReader(from, HEAD_SCOPE).scan());
    comparisons.set(name, comparison);
  }
}

/** Makes a table equal to another one, without pausing. */
export function replaceRows(tx: OpenTransaction, into: TableState, from: TableState): void {
  const comparison = new TableComparison(into, from);
  for (const _ of comparison.compare(new UntypedTableReader(from, HEAD_SCOPE).scan()));
  comparison.write(tx.engine);
}

function tablesOfGroup({ group }: StandaloneProjection): readonly string[] {
  return group.flatMap(({ tables }) => [...tables.keys()]);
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
};

/** The projections, with the one of the same name replaced. */
export function withReplaced(
  projections: readonly ProjectionDefinition[],
  by: ProjectionDefinition,
): readonly ProjectionDefinition[] {
  return projections.map((one) => (one.name === by.name ? by : one));
}
