import { invalidDefinition as invalid, show } from '../../platform/errors.js';
import { isCodec, isObject, type Codec, type TypeOf } from '../values/codec.js';
import { checkAliases, withFieldOptions } from '../schema/field-options.js';
import { checkIndex, PRIMARY } from './check-index.js';
import { checkQuota } from '../../features/quotas/check-quota.js';
import { checkExpires } from '../../features/expiry/expiry-definition.js';
import { checkReferences, type ReferenceDefinition } from '../../features/references/check-reference.js';
import { compileIndex, type IndexDefinition } from './index-definition.js';
import { allowsUndefined } from '../values/codec.js';
import { normalizerOf, type Normalize } from '../values/validate-and-copy.js';
import { checkField, checkKeyField, isImmutable, rowFields, type RowFields } from './row-fields.js';
import { shapeOf } from '../shapes/shape-from-codec.js';
import { readSchema, type ReadSchema } from '../standard-schema/read-schema.js';
import type { AcceptsOwnOutput, Schema, StandardInput } from '../standard-schema/standard-types.js';
import { hasMutableValues, type Shape } from '../shapes/shape.js';
import type { NoReferences, Reference, ReferenceOptions } from './reference-types.js';
import type { Declared, IndexSpec, PrimaryField, PrimaryKey, Quota, Table, TableOptions } from './table-types.js';

export interface TableDefinition {
  readonly codec: Codec;
  /** Checks and copies a row that was written before. */
  readonly normalize: Normalize;
  /** Checks and copies a row that is being written. It is `normalize`, unless a Standard Schema has to run. */
  readonly validate: Normalize;
  readonly shape: Shape;
  /** Former names of the table. */
  readonly aliases: readonly string[];
  readonly primaryKey: readonly string[];
  /** True if the values of the primary key are immutable, unlike Dates. */
  readonly isKeyImmutable: boolean;
  /** True if rows may contain Dates or bytes, which cannot be frozen. */
  readonly hasMutableValues: boolean;
  /** True if callers pass the primary key as a single value, not as a tuple. */
  readonly bare: boolean;
  readonly indexes: readonly IndexDefinition[];
  readonly references: readonly ReferenceDefinition[];
  readonly limits: Quota | undefined;
  /** The field that says when a row expires. */
  readonly expires?: string | undefined;
  /** True if the size of the rows is counted, for a limit of the table or of the store. */
  readonly isMeasured?: boolean;
  /** True if older rows are migrated, which may change their keys and so make two rows collide. */
  readonly isMigrated?: boolean;
}

const definitions = new WeakMap<object, TableDefinition>();

/**
 * Defines a table: the codec of its rows, its primary key and its indexes. The whole definition is validated here.
 *
 * @param codec an io-ts codec of an object: `t.strict`, `t.type`, `t.partial`, intersections of those, `t.readonly`;
 *   a tagged union of objects. Or a Standard Schema of the same, from Zod, Valibot or ArkType for example
 * @param options `primaryKey`: one field, or a tuple of fields; `indexes`: by name, see {@link IndexSpec};
 *   `references`: by name, see {@link Reference}; `aliases`, `fields`, `limits` and `expires`: see
 *   {@link TableOptions}
 * @returns the definition to pass to `createStore`
 * @throws `DefinitionInvalid` with the path of the problem and what to do about it
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 *
 * const queues = table(t.strict({ name: t.string }), { primaryKey: 'name' });
 * const Task = t.readonly(t.strict({ id: t.string, queue: t.string, priority: t.number, tags: t.array(t.string) }));
 * const tasks = table(Task, {
 *   primaryKey: 'id',
 *   references: { queue: { fields: ['queue'], to: () => queues, onDelete: 'cascade' } },
 *   indexes: {
 *     byQueue: ['queue', 'priority'],
 *     byTag: { each: 'tags' },
 *     urgent: { on: ['priority'], where: (task) => task.priority > 8 },
 *   },
 * });
 * console.log(Object.keys(tasks.indexes).join(' ')); // byQueue byTag urgent
 * ```
 */
export function table<
  C extends Schema,
  const P extends PrimaryField<R> | readonly [PrimaryField<R>, ...PrimaryField<R>[]],
  const I extends Readonly<Record<string, IndexSpec<R>>>,
  const F extends Readonly<Record<string, Reference<R>>> = NoReferences,
  // Names the row type for the parameters. The result does not use it, or it would be inferred from the expected type.
  R = TypeOf<C>,
>(
  codec: C & NoInfer<AcceptsOwnOutput<C>>,
  options: TableOptions<R, P, I> & ReferenceOptions<R, P, F>,
): Table<TypeOf<C>, PrimaryKey<TypeOf<C>, P>, Declared<I>, StandardInput<C>, NoInfer<Known<F>>> {
  return defineTable(readSchema(codec, true), options as never) as never;
}

/** A table without references has the same type as one whose references are not known. */
type Known<F> = [keyof F] extends [never] ? unknown : F;

type AnyOptions = TableOptions<never, unknown, unknown> & { readonly references?: unknown };

/** As `table`, for a schema that has been read. */
export function defineTable({ codec, schema, validate }: ReadSchema, options: AnyOptions): Table {
  if (!isCodec(codec)) throw invalid('codec', `must be an io-ts codec or a Standard Schema, got ${show(codec)}`);
  if (!isObject(options)) throw invalid('options', 'must be { primaryKey, indexes }');
  const fields = rowFields(codec);
  const primaryKey = checkPrimaryKey(options.primaryKey, fields);
  const specs = options.indexes === undefined ? {} : options.indexes;
  if (!isObject(specs) || Array.isArray(specs))
    throw invalid('indexes', 'must be an object of index specifications by name');
  const indexes = Object.entries(specs).map(([name, spec]) => compileIndex(name, checkIndex(name, spec, fields)));
  const normalize = normalizerOf(codec);
  const shape = shapeOf(codec);
  const definition: TableDefinition = {
    codec,
    normalize,
    validate: validate ?? normalize,
    shape: withFieldOptions(shape, options.fields, fields),
    aliases: options.aliases === undefined ? [] : checkAliases('aliases', options.aliases),
    primaryKey,
    isKeyImmutable: primaryKey.every((field) => isImmutable(fields.byName.get(field)!)),
    hasMutableValues: hasMutableValues(shape),
    bare: !Array.isArray(options.primaryKey),
    indexes,
    references: checkReferences(options.references, fields, primaryKey),
    limits: checkQuota('limits', options.limits),
    expires: checkExpires(options.expires, codec, fields),
  };
  const result = Object.freeze({ primaryKey, indexes: Object.freeze({ ...specs }), ...(schema && { schema }) });
  definitions.set(result, definition);
  return result;
}

/** Returns the compiled definition of a table. @throws `DefinitionInvalid` for anything that `table` did not create */
export function definitionOf(name: string, result: Table, path = `tables.${name}`): TableDefinition {
  const definition = isObject(result) ? definitions.get(result) : undefined;
  if (definition === undefined) throw invalid(path, `must be a table made by table(codec, …), got ${show(result)}`);
  return definition;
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
