import type { FieldNotes, Input, NestedNotes } from './table-types.js';
import type { EventSchema } from '../evolution/current-schema.js';
import { invalidDefinition as invalid, MemoirError, refuseUnknownOptions, show } from '../../platform/errors.js';
import { OwnDefinitions } from '../../platform/runtime/own-definitions.js';
import { isCodec, isObject, type Codec, type TypeOf } from '../values/codec.js';
import { copyGraph } from '../values/copy-graph.js';
import { toMemoirError } from '../bytes/value-error.js';
import { checkAliases, withFieldOptions } from '../schema/field-options.js';
import { withMemberShapes } from '../values/refined-intersections.js';
import { normalizer, type Normalize } from '../values/validate-and-copy.js';
import { personalRules, type PersonalFields, type PersonalRule } from './personal-fields.js';
import { dataFields } from './row-fields.js';
import { shapeOf } from '../shapes/shape-from-codec.js';
import { readSchema, type ReadSchema } from '../standard-schema/read-schema.js';
import type { Schema, StandardInput, Takes } from '../standard-schema/standard-types.js';
import { checkMigrationSteps, type EventOrigin } from '../evolution/migration-steps.js';
import { keySorter, sortingKeys, type SortKeys } from '../shapes/key-order.js';
import { keyAdder, type AddKeys } from '../values/required-keys.js';

/** The result of `event`: the codec of an event's data, with its options. */
export interface EventCodec<D, W = unknown> extends Codec, Takes<W> {
  readonly is: (value: unknown) => value is D;
}

/** Options for reading an event type from older logs, and for erasing it. */
export interface EventOptions<D> {
  /** Former names of the type. A field whose only value is the type's name, as with `eventsOf`, is renamed too. */
  readonly aliases?: readonly string[];
  /**
   * Former names and defaults of fields, for reading older events. The keys are field names or paths (`address.zip`).
   */
  readonly fields?: NoInfer<
    { readonly [F in keyof D & string]?: FieldNotes<Input<D[F]>> } & NestedNotes<keyof D & string>
  >;
  /**
   * Migration steps, by the version that each produces: `{ 2: (data) => … }`. The type's version is that of its last
   * step, or 1 without steps. A step also gets the time and `meta` of the event's batch, in a second
   * parameter that must not have a default value. Steps must be pure functions.
   *
   * A migration step does not change events that you have already sent to a message broker. The broker's consumers must
   * accept both the old and the new fields.
   */
  readonly migrate?: { readonly [version: number]: (data: never, batch: EventOrigin) => unknown };
  /**
   * Declares which fields hold personal data, and whose; `erase` then replaces exactly these fields. Pass a list if
   * they belong to several people, or an empty list if there are none. `erase` requires it on every event type.
   *
   * If a migration step computes a personal field, older events store the fields that the step reads, so declare those
   * too, with the same field of the row in `from`. Keep them in the type as optional fields; adding them again warns
   * with `NameSuspicious`. Their replacements must fit the stored types, so `undefined` does not replace a field that
   * was required. From them, the step must compute the replacement of the personal field. If the step changes the type
   * of a field, let the schema accept a replacement of the stored type, and let the step leave it unchanged. Until
   * then, `erase` refuses to erase such an event.
   */
  readonly personal?: NoInfer<PersonalFields<D> | readonly PersonalFields<D>[]>;
}

export interface EventDefinition extends EventSchema {
  readonly codec: Codec;
  /** Validates and copies the data of a new event. The same as `normalize`, unless a Standard Schema has to run. */
  readonly validate: Normalize;
  /** Undefined if the type does not declare its personal fields. */
  readonly personal: readonly PersonalRule[] | undefined;
  readonly sortKeys: SortKeys | undefined;
  /** Undefined unless the codec requires keys that stored data may lack. */
  readonly addKeys?: AddKeys | undefined;
}

type AnyEventOptions = Omit<EventOptions<unknown>, 'personal'> & { readonly personal?: unknown };

const eventOptions = /* @__PURE__ */ new OwnDefinitions<{
  readonly schema: ReadSchema;
  readonly options: AnyEventOptions;
}>('event');

/** Caches compiled event definitions by their codec or schema. All stores share the cache. */
const compiled = new WeakMap<object, EventDefinition>();

/**
 * Defines an event type with options for reading older logs, or with personal fields. If it needs neither, pass its
 * codec alone to `events` instead. In definitions that a page shares, import it from `memoir/core`, as `table`.
 *
 * A migration step cannot change the type of an event. docs/operate/deploy.md says how to split a type in two.
 *
 * @param codec an io-ts codec or a Standard Schema of an object, as for the rows of a table
 * @param options former names, defaults for older data, migration steps and personal fields; see {@link EventOptions}
 * @returns the codec to pass in `events`
 * @throws `DefinitionInvalid` with the path of the problem and what to do about it
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, event, table } from 'memoir';
 *
 * const tables = { orders: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const Placed = t.strict({ order: t.string, currency: t.string });
 * const OrderPlaced = event(Placed, { aliases: ['Ordered'], fields: { currency: { default: 'EUR' } } });
 * const store = createStore({ tables, events: { OrderPlaced } });
 * const { events } = store.transact((tx) => tx.emit('OrderPlaced', { order: 'o1', currency: 'CHF' }));
 * console.log(events[0]?.data.currency); // CHF
 * ```
 */
export function event<C extends Schema>(
  codec: C,
  options: EventOptions<TypeOf<C>>,
): EventCodec<TypeOf<C>, StandardInput<C>> {
  const schema = schemaOf('codec', codec);
  const { name, is, decode, encode } = schema.codec;
  if (!isObject(options))
    throw invalid('options', 'the second argument of event() must be { aliases, fields, migrate, personal }');
  const known = ['aliases', 'fields', 'migrate', 'personal'];
  refuseUnknownOptions('', options, known, `is not an option of event(): use ${known.join(', ')}`);
  const result = Object.freeze({ name, is, decode, encode }) as EventCodec<TypeOf<C>, StandardInput<C>>;
  eventOptions.set(result, { schema, options: copyGraph(options) });
  // Compile now, so that errors point to this call.
  compile(schema, options);
  return result;
}

/** Compiles the event types of a store, by name. @throws `DefinitionInvalid` */
export function eventDefinitionsOf(events: unknown): ReadonlyMap<string, EventDefinition> {
  if (!isObject(events)) throw invalid('events', `must be an object of codecs by event type, got ${show(events)}`);
  return new Map(
    Object.entries(events).map(([name, value]) => {
      if (name === '' || !name.isWellFormed())
        throw invalid(`events.${name}`, 'the name must be a non-empty, well-formed string');
      const known = compiled.get(value as object);
      if (known !== undefined) return [name, known];
      const schema = schemaOf(`events.${name}`, value);
      try {
        const definition = compile(schema, eventOptions.get(value as object)?.options);
        compiled.set(value as object, definition);
        return [name, definition];
      } catch (error) {
        if (!(error instanceof MemoirError) || error.code !== 'DefinitionInvalid') throw error;
        throw new MemoirError(error.code, `events.${name}: ${error.message}`, { path: `events.${name}`, cause: error });
      }
    }),
  );
}

/** The codec of the data of an event type, as they are stored. @throws `DefinitionInvalid` */
export function eventCodecOf(path: string, value: unknown): Codec {
  return schemaOf(path, value).codec;
}

/** True if an event type is defined by an io-ts codec, directly or through `event`, and not by a Standard Schema. */
export function isCodecEvent(value: Schema): value is Codec {
  return isCodec(value) && eventOptions.get(value)?.schema.schema === undefined;
}

function schemaOf(path: string, value: unknown): ReadSchema {
  const schema = eventOptions.get(value as object)?.schema ?? readSchema(value as Schema);
  if (isCodec(schema.codec)) return { ...schema, codec: withMemberShapes(schema.codec) };
  throw invalid(path, `must be an io-ts codec or a Standard Schema of an object, got ${show(value)}`);
}

function compile({ codec, schema, validate }: ReadSchema, options: AnyEventOptions = {}): EventDefinition {
  const { aliases = [], fields, migrate, personal } = options;
  const known = dataFields(codec, 't.strict, t.type or t.partial');
  try {
    const unsorted = normalizer(codec);
    const shape = shapeOf(codec);
    const sortKeys = keySorter(shape);
    const normalize = sortingKeys(unsorted, sortKeys);
    return {
      codec,
      schema,
      normalize,
      validate: validate === undefined ? normalize : sortingKeys(validate, sortKeys),
      shape: withFieldOptions(shape, fields, known),
      sortKeys,
      addKeys: schema === undefined ? keyAdder(codec) : undefined,
      aliases: checkAliases('aliases', aliases),
      migrations: checkMigrationSteps('migrate', migrate),
      personal: personalRules('personal', personal, [...known.byName.keys()]),
    };
  } catch (error) {
    throw toMemoirError(error, 'codec');
  }
}
