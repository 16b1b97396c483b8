/**
 * The structure of a codec's values, which determines their encoding. It is plain data, stored in the headers of files,
 * so that they can be read after the definitions have changed.
 *
 * Names are dotted Avro names: the codec's own name, or its path within the row. Fields are in the codec's order;
 * branches and enum values are sorted, so that equivalent codecs have the same shape.
 */
export type Shape = ScalarShape | EnumShape | ManyShape | RecordShape | TupleShape | UnionShape | RefShape;

/** The scalar kinds. Their order determines the order of union branches, so it is part of the file format. */
export const SCALARS = ['null', 'boolean', 'int', 'number', 'bigint', 'date', 'string', 'bytes', 'plain'] as const;

/** A single value; `plain` is any plain data, for codecs that do not tell more. */
export interface ScalarShape {
  readonly kind: (typeof SCALARS)[number];
}

export interface EnumShape {
  readonly kind: 'enum';
  readonly name: string;
  readonly values: readonly EnumValue[];
}

/** A list, or a map from strings, of items of one shape. */
export interface ManyShape {
  readonly kind: 'list' | 'map';
  readonly item: Shape;
}

export interface RecordShape {
  readonly kind: 'record';
  readonly name: string;
  readonly fields: readonly FieldShape[];
}

/** A list of fixed length with a shape for each item. */
export interface TupleShape {
  readonly kind: 'tuple';
  readonly name: string;
  readonly items: readonly Shape[];
}

/** One of several shapes; none is a union or `plain`, and no two have the same Avro type. */
export interface UnionShape {
  readonly kind: 'union';
  readonly branches: readonly Shape[];
}

/** A reference to a named shape that is defined earlier. A reference to an enclosing shape is recursive. */
export interface RefShape {
  readonly kind: 'ref';
  readonly name: string;
}

export type NamedShape = EnumShape | RecordShape | TupleShape;

/** A literal; a bigint is written as `{ bigint: '12' }`. */
export type EnumValue = string | number | boolean | { readonly bigint: string };

/** A field of a record. */
export interface FieldShape {
  readonly name: string;
  readonly shape: Shape;
  /** True if the field may be absent. */
  readonly optional: boolean;
  /** True if the program that wrote the rows did not know the field, and kept its values. */
  readonly isUnknown?: boolean;
  /** Former names, for reading older rows. They do not affect the encoding and are not stored. */
  readonly aliases?: readonly string[];
  /** The default for rows written without the field, in normal form. Not stored either. */
  readonly fallback?: unknown;
  /** The JSON of the value to which the codec of a required field decodes a missing one. Not stored either. */
  readonly decodedDefault?: string;
  /** Aliases and defaults of nested fields, by paths such as `address.zip`, unchecked. Not stored either. */
  readonly nested?: readonly (readonly [path: string, options: Pick<FieldShape, 'aliases' | 'fallback'>])[];
}

/** True for a record whose fields have only primitive values. */
export function isFlatRecord(shape: Shape): boolean {
  return shape.kind === 'record' && shape.fields.every((field) => isPrimitive(field.shape));
}

export function isPrimitive(shape: Shape): boolean {
  if (shape.kind === 'union') return shape.branches.every(isPrimitive);
  return ['null', 'boolean', 'int', 'number', 'bigint', 'string', 'enum'].includes(shape.kind);
}

/** True if a shape or a part of it has one of these kinds. A reference names a shape that is visited elsewhere. */
export function hasKind(shape: Shape, kinds: readonly Shape['kind'][]): boolean {
  if (kinds.includes(shape.kind)) return true;
  switch (shape.kind) {
    case 'list':
    case 'map':
      return hasKind(shape.item, kinds);
    case 'record':
      return shape.fields.some((field) => hasKind(field.shape, kinds));
    case 'tuple':
      return shape.items.some((item) => hasKind(item, kinds));
    case 'union':
      return shape.branches.some((branch) => hasKind(branch, kinds));
    default:
      return false;
  }
}
