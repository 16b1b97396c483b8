import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import { OwnDefinitions } from '../../platform/runtime/own-definitions.js';
import { checkAliases, withFieldOptions } from '../schema/field-options.js';
import { keySorter, sortingKeys, type SortKeys } from '../shapes/key-order.js';
import { shapeOf } from '../shapes/shape-from-codec.js';
import { hasKind, isFlatRecord, type Shape } from '../shapes/shape.js';
import { readSchema, type ReadSchema } from '../standard-schema/read-schema.js';
import type { StandardSchema } from '../standard-schema/standard-schema.js';
import type { Schema } from '../standard-schema/standard-types.js';
import { isCodec, isObject, type Codec, allowsUndefined } from '../values/codec.js';
import { withMemberShapes } from '../values/refined-intersections.js';
import type { BuildRow } from '../values/row-builder.js';
import { normalizerOf, type Normalize } from '../values/validate-and-copy.js';
import { checkIndex, PRIMARY } from './check-index.js';
import { checkQuota } from './check-quota.js';
import { checkReferences } from './check-reference.js';
import { compileIndex, type IndexDefinition, type Row } from './index-definition.js';
import { keyTypesOf } from './key-types.js';
import type { ReferenceDefinition } from './reference-types.js';
import { checkField, checkKeyField, isImmutable, rowFields, type RowFields } from './row-fields.js';
import type { TableHistory } from './table-history.js';
import type { Quota, Table, TableOptions } from './table-types.js';
import { rowKeyAdder, type AddKeys } from '../values/required-keys.js';

/** A table's constraints. Features enforce them. The core only validates them, so clients can share definitions. */
export interface TableConstraints {
  readonly references: readonly ReferenceDefinition[];
  readonly limits: Quota | undefined;
  /** The field that says when a row expires. */
  readonly expires: string | undefined;
}

export interface TableDefinition extends TableConstraints {
  readonly codec: Codec;
  /** Validates and copies an already stored row. */
  readonly normalize: Normalize;
  /** Validates and copies a row for a write. The same as `normalize`, unless a Standard Schema has to run. */
  readonly validate: Normalize;
  /** Does the work of `validate` and of the rest of a write in one pass, for the rows that it accepts. */
  readonly build?: BuildRow | undefined;
  /** Throws if a write at the time `now` must not set this expiry time. Set only by a store that enforces `expires`. */
  readonly checkExpiry?: ((before: Row | undefined, row: Row, now: number) => void) | undefined;
  /** Undefined for an io-ts codec. */
  readonly schema?: StandardSchema | undefined;
  readonly shape: Shape;
  /** Former names of the table. */
  readonly aliases: readonly string[];
  /** The option `version`. Undefined for 1. */
  readonly version?: number | undefined;
  readonly primaryKey: readonly string[];
  /** True if the values of the primary key are immutable, unlike Dates. */
  readonly isKeyImmutable: boolean;
  /** True if rows may contain Dates or bytes, which cannot be frozen. */
  readonly hasMutableValues: boolean;
  readonly mayHaveBytes: boolean;
  /** Undefined unless the codec requires keys that stored rows may lack. */
  readonly addKeys?: AddKeys | undefined;
  /** Undefined if rows have no keys to sort. */
  readonly sortKeys: SortKeys | undefined;
  /** True if rows contain no objects, so that a shallow copy shares nothing. */
  readonly isFlat: boolean;
  /** True if callers pass the primary key as a single value, not as a tuple. */
  readonly bare: boolean;
  readonly indexes: readonly IndexDefinition[];
  /** True if the size of the rows is counted, for a limit of the table or of the store. */
  readonly isMeasured?: boolean;
  /** True if `validate` may return a stored value instead of a copy, as on a client. A write must not modify that. */
  readonly reusesRows?: boolean;
  /** True if older rows are migrated, which may change their keys and so make two rows collide. */
  readonly isMigrated?: boolean;
  /** Returns the table's version and former names. Set only by a store that converts older data. */
  readonly history?: () => TableHistory;
  /** True for the table of a projection. Set only by a store that converts older data. */
  readonly isDerived?: boolean;
  /** Set for the table of `topN`. */
  readonly nests?: NestedRows;
  /** Set for the tables of `topN`, `groupBy` and `join`. */
  readonly foldedFrom?: readonly FoldSource[];
}

/** A table whose values a built-in fold copies, groups by or aggregates. */
export interface FoldSource {
  readonly table: string;
  /** The fields with those values, apart from the primary key. Undefined if they can be any. */
  readonly fields?: readonly string[];
  /** Pairs of a field of the source and a field of the fold that shows it. For `join`, they have the same name. */
  readonly shownAs?: readonly (readonly [source: string, own: string])[];
}

/** The whole rows of another table that a table's rows contain. */
export interface NestedRows {
  /** The field that has such a row. */
  readonly field: string;
  /** The fields of that row which are repeated beside it, under the same names. */
  readonly repeated: readonly string[];
  /** The name of the other table in the store. */
  readonly table: string;
  readonly definition: TableDefinition;
}

const definitions = new OwnDefinitions<TableDefinition>('table');

type AnyOptions = TableOptions<never, unknown, unknown> & { readonly references?: unknown };

/** As `table`, for the tables that the library defines itself, which have no constraints. */
export function plainTable(codec: Schema, options: Pick<AnyOptions, 'primaryKey' | 'indexes'>): Table {
  return withoutAddedKeys(defineTable(readSchema(codec, true), options));
}

/** Makes reads return the rows as they are stored. For a table whose codec no program has. */
export function withoutAddedKeys(table: Table): Table {
  return withDefinition(table, { ...definitions.get(table)!, addKeys: undefined });
}

/** Implements `table`, given the result of `readSchema`. */
export function defineTable({ codec: given, schema, validate }: ReadSchema, options: AnyOptions): Table {
  if (!isCodec(given)) throw invalid('codec', `must be an io-ts codec or a Standard Schema, got ${show(given)}`);
  const codec = withMemberShapes(given);
  if (!isObject(options)) throw invalid('options', 'must be { primaryKey, indexes }');
  const fields = rowFields(codec);
  const primaryKey = checkPrimaryKey(options.primaryKey, fields);
  const specs = options.indexes === undefined ? {} : options.indexes;
  if (!isObject(specs) || Array.isArray(specs))
    throw invalid('indexes', 'must be an object of index specifications by name');
  const indexes = Object.entries(specs).map(([name, spec]) => compileIndex(name, checkIndex(name, spec, fields)));
  const unsorted = normalizerOf(codec);
  const shape = shapeOf(codec);
  const sortKeys = keySorter(shape);
  const normalize = sortingKeys(unsorted, sortKeys);
  const definition: TableDefinition = {
    codec,
    normalize,
    validate: validate === undefined ? normalize : sortingKeys(validate, sortKeys),
    schema,
    shape: withFieldOptions(shape, options.fields, fields),
    aliases: options.aliases === undefined ? [] : checkAliases('aliases', options.aliases),
    version: checkVersion(options.version),
    primaryKey,
    isKeyImmutable: primaryKey.every((field) => isImmutable(fields.byName.get(field)!)),
    hasMutableValues: hasKind(shape, ['date', 'bytes', 'plain']),
    mayHaveBytes: hasKind(shape, ['bytes', 'plain']),
    addKeys: schema === undefined ? rowKeyAdder(given) : undefined,
    sortKeys,
    isFlat: isFlatRecord(shape),
    bare: !Array.isArray(options.primaryKey),
    indexes,
    references: checkReferences(options.references, fields, primaryKey),
    limits: checkQuota('limits', options.limits),
    expires: checkExpires(options.expires, codec, fields),
    checkExpiry: undefined,
  };
  const result = Object.freeze({ primaryKey, indexes: Object.freeze({ ...specs }), ...(schema && { schema }) });
  definitions.set(result, definition);
  return result;
}

/** Returns a copy of `table` with a different compiled definition. */
export function withDefinition(table: Table, definition: TableDefinition): Table {
  const result = Object.freeze({ ...table });
  definitions.set(result, definition);
  return result;
}

/** Returns the compiled definition of a table. @throws `DefinitionInvalid` for anything that `table` did not create */
export function definitionOf(name: string, result: Table, path = `tables.${name}`): TableDefinition {
  const definition = isObject(result) ? definitions.get(result) : undefined;
  if (definition === undefined) throw invalid(path, `must be a table made by table(codec, …), got ${show(result)}`);
  return definition;
}

/** Returns which of the options `references`, `limits` and `expires` a table sets. */
export function declaredConstraints({ references, limits, expires }: TableConstraints): readonly string[] {
  const declared = { references: references[0], limits: limits?.rows ?? limits?.bytes, expires };
  return Object.entries(declared).flatMap(([name, value]) => (value === undefined ? [] : [name]));
}

/** Compiles an index that is added to an existing table. @throws `DefinitionInvalid` */
export function compileAddedIndex({ codec }: TableDefinition, name: unknown, spec: unknown): IndexDefinition {
  if (typeof name !== 'string' || !name.isWellFormed())
    throw invalid('indexes', `the name must be a non-empty string, got ${show(name)}`);
  return compileIndex(name, checkIndex(name, spec, rowFields(codec)));
}

function checkPrimaryKey(value: unknown, fields: RowFields): readonly string[] {
  const names: readonly unknown[] = Array.isArray(value) ? value : [value];
  if (names.length === 0) throw invalid(PRIMARY, 'is empty: name one field, or a tuple of fields');
  for (const name of names) {
    const found = checkField(PRIMARY, name, fields);
    if (found.some(({ codec, optional }) => optional || allowsUndefined(codec)) || found.length < fields.branches)
      throw invalid(PRIMARY, `the field ${show(name)} may be missing: a primary key needs fields that every row has`);
    checkKeyField(PRIMARY, name as string, found);
  }
  if (new Set(names).size < names.length) throw invalid(PRIMARY, 'names a field twice');
  return Object.freeze([...(names as readonly string[])]);
}

function checkVersion(value: unknown = 1): number | undefined {
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 1)
    throw invalid('version', `must be a whole number from 1, got ${show(value)}`);
  return value === 1 ? undefined : value;
}

/** Validates the name of the field that says when a row expires. @throws `DefinitionInvalid` */
function checkExpires(value: unknown, codec: Codec, fields: RowFields): string | undefined {
  if (value === undefined) return undefined;
  checkField('expires', value, fields);
  const types = [...keyTypesOf(codec, value as string)];
  const isTime = types.length === 1 && ['Date', 'number', 'unknown'].includes(types[0]!);
  if (isTime) return value as string;
  const found = types.length === 0 ? 'has no values' : `is ${types.join(' or ')}`;
  throw invalid('expires', `must name a field of Dates, or one of milliseconds, but ${show(value)} ${found}`);
}
