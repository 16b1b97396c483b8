import { dereference, namedShapes, type FieldShape, type Shape } from '../../../core/facade.js';
import { sqlNames } from './names.js';

export type ColumnKind = 'boolean' | 'int' | 'number' | 'bigint' | 'date' | 'string' | 'bytes' | 'json';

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
  const named = namedShapes(row);
  const branchesOf = (shape: Shape): readonly Shape[] =>
    (shape.kind === 'union' ? shape.branches : [shape]).map((branch) => dereference(branch, named));

  const fields = new Map<string, FieldShape[]>();
  for (const field of branchesOf(row).flatMap((branch) => (branch.kind === 'record' ? branch.fields : [])))
    fields.set(field.name, [...(fields.get(field.name) ?? []), field]);

  const names = sqlNames([...fields.keys()], RESERVED);
  return [...fields].map(([source, variants], i) => ({
    name: names[i]!,
    kind: commonKind(variants.flatMap(({ shape }) => branchesOf(shape))),
    source,
    aliases: variants.flatMap(({ aliases = [] }) => aliases),
  }));
}

function commonKind(shapes: readonly Shape[]): ColumnKind {
  const kinds = new Set(shapes.flatMap(kindsOf));
  if (kinds.has('number')) kinds.delete('int');
  return kinds.size === 1 ? [...kinds][0]! : 'json';
}

function kindsOf(shape: Shape): readonly ColumnKind[] {
  switch (shape.kind) {
    case 'null':
      return [];
    case 'enum':
      return shape.values.map((value) => (typeof value === 'object' ? 'bigint' : (typeof value as ColumnKind)));
    case 'boolean':
    case 'int':
    case 'number':
    case 'bigint':
    case 'date':
    case 'string':
    case 'bytes':
      return [shape.kind];
    default:
      return ['json'];
  }
}
