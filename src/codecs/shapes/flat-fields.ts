import { dereference, namedShapes } from './named-shapes.js';
import type { FieldShape, Shape } from './shape.js';

/** `json` stands for nested values, and for values of several types. */
export type FlatKind = 'boolean' | 'int' | 'number' | 'bigint' | 'date' | 'string' | 'bytes' | 'json';

/** A field of a row, for systems whose columns have one scalar type each. */
export interface FlatField {
  readonly name: string;
  readonly kind: FlatKind;
  readonly isNullable: boolean;
  /** Former names. */
  readonly aliases: readonly string[];
}

/** The fields of a row. If the row is a union, those of all branches. */
export function flatFields(row: Shape): FlatField[] {
  const named = namedShapes(row);
  const branchesOf = (shape: Shape): readonly Shape[] =>
    (shape.kind === 'union' ? shape.branches : [shape]).map((branch) => dereference(branch, named));

  const fields = new Map<string, FieldShape[]>();
  for (const field of branchesOf(row).flatMap((branch) => (branch.kind === 'record' ? branch.fields : [])))
    fields.set(field.name, [...(fields.get(field.name) ?? []), field]);

  return [...fields].map(([name, variants]) => {
    const branches = variants.flatMap(({ shape }) => branchesOf(shape));
    return {
      name,
      kind: commonKind(branches),
      isNullable: branches.some(({ kind }) => kind === 'null' || kind === 'plain'),
      aliases: variants.flatMap(({ aliases = [] }) => aliases),
    };
  });
}

function commonKind(shapes: readonly Shape[]): FlatKind {
  const kinds = new Set(shapes.flatMap(kindsOf));
  if (kinds.has('number')) kinds.delete('int');
  return kinds.size === 1 ? [...kinds][0]! : 'json';
}

function kindsOf(shape: Shape): readonly FlatKind[] {
  switch (shape.kind) {
    case 'null':
      return [];
    case 'enum':
      return shape.values.map((value) => (typeof value === 'object' ? 'bigint' : (typeof value as FlatKind)));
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
