// The batch of a rebuild normally has only the rows that differ from the writer's. After a rollback across another
// definition of the table, that is not enough: a process that has loaded a snapshot of the other release has other rows
// than one that has kept running. So such a rebuild is *whole*: it also lists the unchanged rows, and `meta.rows` has
// their number for each table. A process that applies it deletes the rows that it does not list. If the log
// refuses so large a batch, `meta.checksum` tells each process whether it has the writer's rows.
// See src/projections/README.md#whole-rebuilds.

import { rowsOf } from '../../engine/tables/copy-rows.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import { writeCanonical } from '../../codecs/values/canonical-bytes.js';
import { isPlainObject } from '../../codecs/values/plain-data.js';
import { StateHash, tableLabel } from '../../codecs/values/state-hash.js';
import { createBatch, type AnyBatch, type AnyChange } from '../../log/batch.js';
import { changeOf } from '../../txn/writes/row-change.js';
import type { ProjectionDefinition } from '../definition/projection.js';
import { rebuiltBy } from './projection-versions.js';

/** The value of `meta.rows`. @param rebuilt has the new rows */
export function countRows({ tables }: ProjectionDefinition, rebuilt: Engine): Record<string, number> {
  return Object.fromEntries(
    Array.from(tables.keys(), (name) => [name, rebuilt.tables.get(name)!.rowCountAt(Infinity)]),
  );
}

/** The value of `meta.checksum`: 32 bits of a hash of all rows of a projection. */
export function checksumOf({ tables }: ProjectionDefinition, engine: Engine): number {
  const hash = new StateHash();
  for (const name of tables.keys()) {
    for (const row of rowsOf(engine.tables.get(name)!, Infinity)) {
      writeCanonical(row, hash.begin(tableLabel(name)));
      hash.end();
    }
  }
  return new DataView(hash.digest().buffer).getUint32(0, true);
}

/** Whether an engine that has just applied a rebuild has its writer's rows; undefined if the batch does not tell. */
export function hasWritersRows(definition: ProjectionDefinition, engine: Engine, batch: AnyBatch): boolean | undefined {
  const { checksum } = batch.meta;
  if (checksum !== undefined) return checksum === checksumOf(definition, engine);
  const whole = wholeTablesOf(batch);
  return [...definition.tables.keys()].every((name) => whole.includes(name)) ? true : undefined;
}

/** Adds the other rows of a projection to the changes of its rebuild, each with the same `before` and `after`. */
export function withUnchangedRows(
  { tables }: ProjectionDefinition,
  engine: Engine,
  changes: readonly AnyChange[],
): readonly AnyChange[] {
  const unchanged = [...tables.keys()].flatMap((name) => {
    const table = engine.tables.get(name)!;
    return unlistedRows(table, changes).map((row) => changeOf(table, row, row));
  });
  return [...changes, ...unchanged];
}

/** The tables whose rows a batch lists completely. Rows are missing if they are unreadable here, or were erased. */
export function wholeTablesOf(batch: AnyBatch): readonly string[] {
  const counts = rebuiltBy(batch) === undefined ? undefined : batch.meta['rows'];
  if (!isPlainObject(counts)) return [];
  const listed = (name: string) => batch.changes.filter(({ table, after }) => table === name && after !== undefined);
  return Object.keys(counts).filter((name) => listed(name).length === counts[name]);
}

/** Adds a deletion to a whole rebuild for each row that only this process has. Call it before applying the batch. */
export function withLeftOverRows(engine: Engine, batch: AnyBatch): AnyBatch {
  const deletions = wholeTablesOf(batch).flatMap((name) => {
    const table = engine.tables.get(name);
    return table === undefined ? [] : unlistedRows(table, batch.changes).map((row) => changeOf(table, row, undefined));
  });
  // Delete first: a listed row may take the key of a deleted one in a unique index.
  return deletions.length === 0 ? batch : createBatch({ ...batch, changes: [...deletions, ...batch.changes] });
}

/** The rows of a table that none of the changes concerns. */
export function unlistedRows(table: TableState, changes: readonly AnyChange[]) {
  const own = changes.filter((change) => change.table === table.name);
  const listed = new Set(own.map(({ key }) => table.rowByKey(table.toPrimaryKey(key))));
  return [...rowsOf(table, Infinity)].filter((row) => !listed.has(row));
}
