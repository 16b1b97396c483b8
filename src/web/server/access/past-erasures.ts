import { erasesOf, type AnyBatch, type TableDefinition } from '../../../core/facade.js';
import { projectionsIn } from '../../../store/facade.js';
import type { ReadParts } from '../reads/read-parts.js';
import { historyOf } from '../releases/served-definitions.js';
import type { Policy } from './policy.js';
import type { TableNeeds } from './table-timeline.js';

/** An erasure that may have removed rows from the history of some tables, or changed what rules read of them. */
export interface Erasure {
  readonly offset: number;
  /** False if only fields were erased. */
  readonly isOfRow: boolean;
  /** The table of the erased row, if that is certain. */
  readonly target: string | undefined;
  readonly tables: readonly string[];
}

/** Describes the erasure that wrote a batch, if any. Maps the batch's table names to the current ones. */
export function erasureIn(
  batch: AnyBatch,
  { policy, reader }: ReadParts,
  needs: ReadonlyMap<string, TableNeeds>,
): Erasure[] {
  const { allTables } = policy;
  const { boundaries } = reader;
  const erases = erasesOf(batch);
  if (erases === undefined) return boundaries.size === 0 ? rebuildIn(batch, allTables) : [];
  const { table, fields, others = {} } = erases;
  const targets = tablesNamed(table, allTables);
  const changed = targets.filter(
    (name) => fields === undefined || mayRead(allTables.get(name)!, needs.get(name), fields),
  );
  // `others` includes the tables of projections, which an erasure recomputes.
  const tables = [...changed, ...Object.keys(others).flatMap((name) => tablesNamed(name, allTables))];
  // It cannot name those that a later definition would have filled from the erased values.
  for (const [name, boundary] of boundaries) if (batch.offset <= boundary) tables.push(name);
  const target = targets.length === 1 ? targets[0] : undefined;
  return [{ offset: batch.offset, isOfRow: fields === undefined, target, tables }];
}

/** Treats a projection rebuild as an erasure in all derived tables, whose recorded rows may be missing or stale. */
function rebuildIn({ offset, sequences }: AnyBatch, all: Policy['allTables']): Erasure[] {
  if (projectionsIn(sequences).length === 0) return [];
  const tables = [...all].flatMap(([name, { isDerived }]) => (isDerived === true ? name : []));
  return [{ offset, isOfRow: false, target: undefined, tables }];
}

/** The tables with this current or former name. An unknown name, as from a newer release, matches all tables. */
function tablesNamed(name: string, tables: Policy['allTables']): string[] {
  const found = [...tables].filter(([own, table]) => own === name || historyOf(table).formerNames.includes(name));
  return (found.length > 0 ? found : [...tables]).map(([own]) => own);
}

/** True if access rules may read an erased field. Assumes so if the table was migrated, or the field is gone. */
function mayRead(table: TableDefinition, needs: TableNeeds | undefined, erased: readonly string[]): boolean {
  const { version, formerNamesOf } = historyOf(table);
  const present = table.shape.kind === 'record' ? table.shape.fields.map(({ name }) => name) : [];
  const read = [...(needs?.fields ?? [])].flatMap((field) => [field, ...formerNamesOf([field])]);
  return version > 1 || erased.some((field) => read.includes(field) || !present.includes(field));
}
