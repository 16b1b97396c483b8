import type { GivenReference, NoReferences, ReferenceOptions } from '../codecs/definitions/reference-types.js';
import type {
  Declared,
  IndexSpec,
  PrimaryField,
  PrimaryKey,
  Table,
  TableOptions,
} from '../codecs/definitions/table-types.js';
import { defineTable } from '../codecs/definitions/table.js';
import { readSchema } from '../codecs/standard-schema/read-schema.js';
import type { AcceptsOwnOutput, Schema, StandardInput } from '../codecs/standard-schema/standard-types.js';
import type { TypeOf } from '../codecs/values/codec.js';

/**
 * Defines a table: the codec of its rows, its primary key and its indexes. The whole definition is validated here.
 *
 * A Standard Schema runs on each write, also in an undo, and on the whole row in an update. It does not run on stored
 * rows. It does not transform the results of `migrate`: a store keeps them, and warns of those that fail it.
 *
 * Its transforms may remove fields that its input declares, but may not rename the keys of a map. To transform a whole
 * row, or in ArkType a field of the primary key, state the type of the result. A recursive schema must refer to itself,
 * not create a new schema for each level. In Valibot, a default function must return a value of the wrapped type, not
 * null or undefined.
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
  const F extends Readonly<Record<string, GivenReference<R>>> = NoReferences,
  // An alias of the row type, for the parameters. If the return type used it, TypeScript would infer it from there.
  R = TypeOf<C>,
>(
  codec: C & NoInfer<AcceptsOwnOutput<C>>,
  options: TableOptions<R, P, I> & ReferenceOptions<R, P, F>,
): Table<TypeOf<C>, PrimaryKey<TypeOf<C>, P>, Declared<I>, StandardInput<C>, NoInfer<Known<F>>> {
  return defineTable(readSchema(codec, true), options as never) as never;
}

/** A table without references has the same type as one whose references are not known. */
type Known<F> = [keyof F] extends [never] ? unknown : F;
