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
 * A primary key can hold strings, numbers, bigints, booleans, Dates and null. An array in a row cannot hold
 * `undefined`. memoir sorts the keys of records, of unknown data and of `meta`.
 *
 * A Standard Schema runs on each write, also in an undo, and on the whole row in an update. It does not run on stored
 * rows. It does not transform the results of `migrate`: a store keeps them, and warns of those that fail it.
 *
 * A stricter schema does not reject stored rows. If you add a check such as `min(1)` to a field, old rows that fail the
 * check stay readable. Updating one of those rows fails, unless the update corrects the field. To correct all rows,
 * write a migration.
 *
 * Its transforms may remove fields that its input declares, but may not rename the keys of a map. To transform a whole
 * row, or in ArkType a field of the primary key, state the type of the result. A recursive schema must refer to itself,
 * not create a new schema for each level. In Valibot, a default function must return a value of the wrapped type, not
 * null or undefined.
 *
 * memoir records field types, to encode rows compactly and to check schema changes. If it cannot tell the type of a
 * field, it stores untyped plain data, which takes more space. This happens with custom types, transforms, objects that
 * allow other keys, and unions of objects without a tag.
 *
 * A row that fails validation throws `RowInvalid`. The error's `path` names the first problem, and `cause` has the
 * library's list of all issues. If the schema would silently drop a key, such as a misspelled one, memoir throws
 * `UnknownField`.
 *
 * When you update a row, memoir passes the stored row through the schema again, so a table's schema must accept its own
 * output unchanged. Defaults and trimming are fine. But a transform from the text `'5'` to the number `5` would reject
 * the stored number, so TypeScript refuses that schema in `table`. Convert the text in the input schema of a command
 * instead.
 *
 * A write throws `RowInvalid` unless the schema accepts its own output unchanged, and so does an update in which the
 * schema would change a value that the update leaves alone. An update can still give an absent field its default, and
 * `put` transforms the whole row. These checks validate each row twice, unless its Zod schema has only types and
 * limits. They do not cover folds, erasures or migration steps.
 *
 * A transform must not modify its argument, or change the keys of a record. To keep the result of a transform typed,
 * state its type: `.transform(slugOf).pipe(z.string())`. Schemas must be synchronous. Run asynchronous checks before
 * the transaction. In a state machine, a default must not read the clock or generate a random id: put such a default in
 * the schema of the command.
 *
 * On Node, a store from `memoir` compiles the Zod schema of each table, which can halve the time of a write. It
 * compiles scalars with Zod's own checks and formats, enums, literals, objects, arrays, records with string keys,
 * unions of scalars without formats, discriminated unions, and optional, nullable and default values. Rows and errors
 * are the same as Zod's, but a refused write can compute a default twice. Anything else makes Zod validate every row of
 * that table, for example `refine`, `transform`, `trim`, a tuple or recursion. If such a table has many writes, move
 * that step to the schema of a command.
 *
 * io-ts has no defaults. On a custom io-ts codec, memoir calls only `is`, never `decode` or `encode`. So you write and
 * read a `DateFromISOString` as a Date. A custom io-ts codec stores everything that its `is` accepts. For example,
 * `nonEmptyArray(t.strict(…))` keeps unknown fields, which `t.array` refuses.
 *
 * io-ts requires the key of a field such as `note: t.union([t.string, t.undefined])`, even if its value is undefined.
 * memoir stores that field as absent, and adds the key when you read a row, an event or a command's input, so that the
 * codec's `is` and `encode` work. A field of `t.partial` stays absent. A command's result has no codec, so it arrives
 * without undefined fields.
 *
 * You can move a table to another library without a migration, as long as its fields keep their types. A typed field
 * can become plain data, but the reverse needs a migration.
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
