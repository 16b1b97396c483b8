import type { ByteCodec } from 'memoir';
import { dereference, namedShapes } from 'memoir/internal';

/** The structure of stored values; src/log/format/format.md describes each kind. */
export type Shape = Parameters<ByteCodec['coder']>[0];
export type RecordShape = Extract<Shape, { readonly kind: 'record' }>;
export type FieldShape = RecordShape['fields'][number];

export type Row = Readonly<Record<string, unknown>>;

export interface RowSchema {
  readonly name: string;
  readonly version: number;
  readonly row: Shape;
}

export interface TableSchema extends RowSchema {
  readonly primaryKey: readonly string[];
  /** Whether the key is a single value, not a list. */
  readonly bare: boolean;
}

export interface StoreSchema {
  readonly tables: readonly TableSchema[];
  readonly events: readonly RowSchema[];
}

/** Parses the text of `describeSchema`, or of a file's header. */
export function parseSchema(text: string): StoreSchema {
  const data = JSON.parse(text) as readonly TableSchema[] | StoreSchema;
  return 'tables' in data ? data : { tables: data, events: [] };
}

/** The fields of a row. For a union, these are the fields of all branches, as optional and with merged shapes. */
export function fieldsOf(row: Shape): readonly FieldShape[] {
  if (row.kind === 'record') return row.fields;
  if (row.kind !== 'union') return [];
  const types = namedShapes(row);
  const resolve = (shape: Shape): Shape => dereference(shape, types);
  const shapes = new Map<string, Shape[]>();
  for (const { name, shape } of row.branches.map(resolve).flatMap(fieldsOf))
    shapes.set(name, [...(shapes.get(name) ?? []), ...(shape.kind === 'union' ? shape.branches : [shape])]);
  return [...shapes].map(([name, all]) => ({ name, shape: unionOf(all.map(resolve)), optional: true }));
}

/** The simplest shape that has the values of all. */
function unionOf(shapes: readonly Shape[]): Shape {
  const has = (kind: Shape['kind']): boolean => shapes.some((shape) => shape.kind === kind);
  if (has('plain')) return { kind: 'plain' };
  const values = shapes
    .flatMap((shape) => (shape.kind === 'enum' ? shape.values : []))
    .filter((value) => typeof value !== 'string' || !has('string'));
  const others = shapes.filter(({ kind }) => kind !== 'enum' && (kind !== 'int' || !has('number')));
  const branches = [...new Map(others.map((shape) => [structureOf(shape), shape])).values()];
  if (values.length > 0) branches.push({ kind: 'enum', name: '', values });
  return branches.length === 1 ? branches[0]! : { kind: 'union', branches };
}

/** A key that is equal for shapes that differ only in the names of their types. */
function structureOf(shape: Shape): string {
  return JSON.stringify(shape, (_, part: Shape | null) =>
    part?.kind === undefined || part.kind === 'ref' ? part : { ...part, name: undefined },
  );
}
