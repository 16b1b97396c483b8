import type { Row } from '../../../codecs/definitions/index-definition.js';
import { equalPlain } from '../../../codecs/values/equality.js';
import type { Steps } from '../../../platform/async/steps.js';
import type { Pacer } from '../../../platform/scheduling/pacer.js';
import type { TableShape } from '../../../projections/past/table-shape.js';
import type { RowValues } from './generations.js';

/** A table's rows by `rowId`. */
export type Rows = ReadonlyMap<string, Row>;

/** The different contents that a table may have had; undefined if it may have had any. */
export type Possible = readonly Rows[] | undefined;

/** Each possibility is a map of all rows, so their number is limited. */
const POSSIBLE_MAX = 8;

export const EMPTY: Possible = [new Map()];

/** Keeps the tables that have the given rows. If none has, they were not all that is possible. */
export function* consistentWith(tables: Possible, rows: RowValues, pacer: Pacer): Steps<Possible> {
  const kept: Rows[] = [];
  for (const table of tables ?? []) if (yield* hasRows(table, rows, pacer)) kept.push(table);
  return kept.length === 0 ? undefined : kept;
}

/** The tables after a release with this shape has read some rows into each. */
export function* afterReading(
  tables: Possible,
  rows: Rows | RowValues,
  shape: TableShape,
  pacer: Pacer,
): Steps<Possible> {
  if (tables === undefined || rows.size === 0) return tables;
  const narrow = shape.rowNarrower();
  const copies = tables.map((table) => new Map(table));
  for (const [id, stored] of rows) {
    const row = stored && narrow(stored);
    for (const copy of copies) {
      if (row === undefined) copy.delete(id);
      else copy.set(id, row);
    }
    if (pacer.isDue()) yield pacer.pause();
  }
  return yield* union([], copies, pacer);
}

export function* union(some: Possible, others: Possible, pacer: Pacer): Steps<Possible> {
  if (some === undefined || others === undefined) return undefined;
  const all = [...some];
  for (const table of others) if (!(yield* includes(all, table, pacer))) all.push(table);
  return all.length > POSSIBLE_MAX ? undefined : all;
}

function* includes(tables: readonly Rows[], wanted: Rows, pacer: Pacer): Steps<boolean> {
  for (const table of tables) if (table.size === wanted.size && (yield* hasRows(table, wanted, pacer))) return true;
  return false;
}

function* hasRows(table: Rows, rows: Rows | RowValues, pacer: Pacer): Steps<boolean> {
  for (const [id, row] of rows) {
    if (!equalPlain(table.get(id), row)) return false;
    if (pacer.isDue()) yield pacer.pause();
  }
  return true;
}
