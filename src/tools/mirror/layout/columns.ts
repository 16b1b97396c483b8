import { flatFields, type FlatKind, type Shape } from '../../../core/facade.js';
import { sqlNames } from './names.js';

export type ColumnKind = FlatKind;

export interface Column {
  /** The column's name in the database. */
  readonly name: string;
  readonly kind: ColumnKind;
}

export interface FieldColumn extends Column {
  /** The name of the field, and its former names. */
  readonly source: string;
  readonly aliases: readonly string[];
}

/** The surrogate primary key of every table. A row's own key can have nulls or NUL, or be too long for an index. */
export const KEY_COLUMN: Column = { name: '_key', kind: 'string' };

export const EVENT_COLUMNS: readonly Column[] = [
  { name: '_offset', kind: 'int' },
  { name: '_index', kind: 'int' },
  { name: '_at', kind: 'date' },
  { name: '_stream', kind: 'string' },
  { name: '_position', kind: 'int' },
  { name: '_meta', kind: 'json' },
];

/** The columns above, and those that every table of PostgreSQL has (manual, "System Columns"). */
const RESERVED = /^(_(key|offset|index|at|stream|position|meta)|tableoid|xmin|cmin|xmax|cmax|ctid)$/i;

/** A column for each field of a row. If the row is a union, for each field of any branch. */
export function fieldColumns(row: Shape): FieldColumn[] {
  const fields = flatFields(row);
  const names = sqlNames(
    fields.map(({ name }) => name),
    RESERVED,
  );
  return fields.map(({ name, kind, aliases }, i) => ({ name: names[i]!, kind, source: name, aliases }));
}
