import { checkFlag, checkOptions, MemoirError } from '../../platform/errors.js';
import { fromAvroName } from '../shapes/avro-names.js';
import { isPlainObject } from '../values/plain-data.js';
import { plainFromJson } from '../values/plain-json.js';
import { fromSymbol, isOurs } from './avro-schema.js';
import type { SchemaObject } from './schema-reader.js';

/** The options of `fromAvsc`. */
export interface FromAvscOptions {
  /** Omits the fields of records that are null, which is how Avro writes an optional field. Default: false. */
  readonly omitNulls?: boolean;
  /** The field that receives the full name of each record in a wrapped union, to distinguish the branches. */
  readonly branchField?: string;
  /**
   * The schema with which memoir wrote the value. Values from memoir need it, because avsc discards the attributes that
   * mark Dates, bigints and JSON. The result is then the original value, and the other options do not apply.
   * Take it from `valueCoder`, `memoir schema` or the file's header: avsc's `type.schema()` lacks those attributes.
   */
  readonly schema?: unknown;
}

/**
 * Copies a value that avsc has decoded to plain data, which a table or an event accepts. At any depth, records become
 * plain objects, wrapped unions become their values, and Buffers become Uint8Arrays. Tables refuse avsc's records
 * themselves, because they are class instances, and copying an instance would silently drop its private state.
 *
 * It does not validate. The values of your logical types and custom longs, such as Dates and bigints, stay as they are.
 * So do records that were decoded with avsc's `omitRecordMethods`, because nothing identifies them as records.
 *
 * A schema does not mark tuples, so with `schema`, an object whose fields are `0`, `1` and so on becomes an array, and
 * an empty tuple becomes an object.
 *
 * @param value a value from avsc 5, such as the result of `type.fromBuffer`
 * @returns the plain value, with the type that the caller expects
 * @throws `OptionInvalid` for a record that memoir wrote, unless `schema` describes it
 *
 * @example
 * ```ts
 * import avsc from 'avsc';
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir';
 * import { fromAvsc } from 'memoir/avro';
 *
 * const type = avsc.Type.forSchema({ type: 'record', name: 'Order', fields: [{ name: 'id', type: 'string' }] });
 * const message = type.toBuffer({ id: 'o1' });
 *
 * const store = createStore({ tables: { orders: table(t.type({ id: t.string }), { primaryKey: 'id' }) } });
 * store.transact((tx) => tx.orders.insert(fromAvsc(type.fromBuffer(message))));
 * console.log(store.now().orders.get('o1')); // { id: 'o1' }
 * ```
 */
export function fromAvsc<A = unknown>(value: unknown, options: FromAvscOptions = {}): A {
  checkOptions('fromAvsc', options, ['omitNulls', 'branchField', 'schema']);
  checkFlag('omitNulls', options.omitNulls);
  const { schema } = options;
  return (schema === undefined ? toPlain(value, options) : restore(value, schema, namedTypes(schema, new Map()))) as A;
}

/** avsc generates a class for each record and each branch of a wrapped union, and puts the Avro type on it. */
interface AvscPrototype {
  readonly constructor?: { readonly type?: AvscType };
  /** Only branches have this method. */
  readonly unwrap?: (this: unknown) => unknown;
}

interface AvscType {
  readonly typeName?: string;
  readonly branchName?: string;
  readonly name?: string;
}

/** Unwraps a union value. Also returns the Avro type if the value is a union branch or a record. */
function unwrap(value: unknown): { readonly type?: AvscType; readonly value: unknown } {
  // `instanceof` would not work, because the program has its own copy of avsc.
  const prototype = Object.getPrototypeOf(value ?? {}) as AvscPrototype | null;
  const type = prototype?.constructor?.type;
  if (type?.typeName === undefined) return { value };
  return { type, value: prototype?.unwrap === undefined ? value : prototype.unwrap.call(value) };
}

function toPlain(given: unknown, options: FromAvscOptions): unknown {
  const { type, value } = unwrap(given);
  if (type !== undefined && isOurs(type)) throw refusal(`needs the option schema for ${type.name}, which memoir wrote`);
  if (value instanceof Uint8Array) return new Uint8Array(value);
  if (Array.isArray(value)) return value.map((item) => toPlain(item, options));
  const isRecord = unwrap(value).type !== undefined;
  if (!isRecord && !isPlainObject(value)) return value;
  const { omitNulls = false, branchField } = options;
  const entries = Object.entries(value as object).map(([name, item]) => [name, toPlain(item, options)] as const);
  if (isRecord && value !== given && branchField !== undefined) {
    if (Object.hasOwn(value as object, branchField)) throw refusal(`would overwrite the field ${branchField}`);
    entries.push([branchField, type!.name]);
  }
  return Object.fromEntries(isRecord && omitNulls ? entries.filter(([, item]) => item !== null) : entries);
}

type Names = Map<unknown, SchemaObject>;

function namedTypes(schema: unknown, names: Names): Names {
  if (typeof schema !== 'object' || schema === null) return names;
  if (isOurs(schema)) names.set((schema as SchemaObject).name, schema);
  for (const part of Object.values(schema)) namedTypes(part, names);
  return names;
}

/** Reverses the mapping of `AvroSchemaBuilder`. */
function restore(given: unknown, schema: unknown, names: Names): unknown {
  const { type, value } = unwrap(given);
  const part = [schema]
    .flat()
    .map((one) => names.get(one) ?? ((isPlainObject(one) ? one : { type: one }) as SchemaObject))
    .find((one) =>
      type === undefined ? typesOf(value).includes(one.type) : type.branchName === (one.name ?? one.type),
    );
  if (part === undefined || (part.name !== undefined && !isOurs(part)))
    throw refusal(
      'needs the schema with which memoir wrote the value: that of valueCoder or the file, not type.schema()',
    );
  if (part.type === 'long' && typeof value === 'number' && Math.abs(value) >= 2 ** 52)
    throw refusal('needs a custom long type of avsc for integers from 2^52, which avsc decodes inexactly');
  if (part.memoir === 'plain') return plainFromJson(JSON.parse(value as string));
  if (part.memoir === 'bigint') return BigInt(value as number);
  if (part.type === 'long') return part.logicalType === undefined ? Number(value) : new Date(Number(value));
  if (part.type === 'enum') return fromSymbol(value as string);
  if (part.type === 'record') return restoreRecord(value as Record<string, unknown>, part, names);
  if (Array.isArray(value)) return value.map((item) => restore(item, part.items, names));
  if (!isPlainObject(value)) return toPlain(value, {});
  return Object.fromEntries(Object.entries(value).map(([key, item]) => [key, restore(item, part.values, names)]));
}

function restoreRecord(
  record: Record<string, unknown>,
  { name: path, fields = [] }: SchemaObject,
  names: Names,
): unknown {
  if (Object.keys(record).length !== fields.length) throw refusal(`needs the schema with which ${path} was written`);
  const entries = fields.flatMap(({ name, type, default: fallback }) => {
    if (fallback === null && record[name] === null) return [];
    const value = restore(record[name], type, names);
    const isWrapped = fallback === null && unwrap(record[name]).type?.name === `${path}.${name}.some`;
    return [[fromAvroName(name), isWrapped ? (value as { value: unknown }).value : value] as const];
  });
  const isTuple = fields.length > 0 && fields.every(({ name }, i) => fromAvroName(name) === String(i));
  return isTuple ? entries.map(([, value]) => value) : Object.fromEntries(entries);
}

/** The Avro types that can decode to a value. avsc wraps a union that has more than one of them. */
function typesOf(value: unknown): readonly unknown[] {
  if (typeof value === 'string') return ['string', 'enum'];
  if (typeof value === 'number' || typeof value === 'bigint' || value instanceof Date) return ['long', 'double'];
  if (value instanceof Uint8Array) return ['bytes'];
  if (Array.isArray(value)) return ['array'];
  return isPlainObject(value) ? ['map'] : [value === null ? 'null' : typeof value];
}

function refusal(reason: string): MemoirError {
  return new MemoirError('OptionInvalid', `fromAvsc ${reason}`);
}
