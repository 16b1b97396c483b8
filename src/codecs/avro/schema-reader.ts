import avsc from 'avsc';

import type { RowReader } from '../schema/byte-codec.js';
import { avroName, fromAvroName } from '../shapes/avro-names.js';
import { isPlainObject, setOwn } from '../values/plain-data.js';
import { avscReader } from './avsc-reader.js';
import { fromSymbol, isOurs } from './avro-schema.js';
import { types, type Tap, type TapType, type TypeOptions } from './avsc-internals.js';
import { ListType, StringMapType, unionType } from './collection-types.js';
import { BigintType, BinaryType, PlainType, TextType } from './scalar-types.js';

/** A decoded record. Its full name distinguishes the branches of a union. */
export class AvroObject {
  constructor(
    readonly name: string,
    readonly fields: Readonly<Record<string, unknown>>,
  ) {}
}

/** A decoded integer or byte string with a logical type, which is not applied yet. */
export class LogicalValue {
  constructor(
    readonly logicalType: string,
    readonly scale: unknown,
    readonly raw: number | bigint | Uint8Array,
  ) {}
}

/**
 * The logical type of each `connect.name`. Debezium's timestamps are of columns without a time zone ("Temporal types"
 * in its manual); Kafka Connect's is an instant (Javadoc of org.apache.kafka.connect.data).
 */
const CONNECT_TYPES: ReadonlyMap<unknown, string> = new Map([
  ['org.apache.kafka.connect.data.Date', 'date'],
  ['org.apache.kafka.connect.data.Timestamp', 'timestamp-millis'],
  ['io.debezium.time.Date', 'date'],
  ['io.debezium.time.Timestamp', 'local-timestamp-millis'],
  ['io.debezium.time.MicroTimestamp', 'local-timestamp-micros'],
  ['io.debezium.time.NanoTimestamp', 'local-timestamp-nanos'],
]);

export interface SchemaObject {
  readonly name?: string;
  readonly items?: unknown;
  readonly values?: unknown;
  readonly 'connect.name'?: unknown;
  readonly type?: unknown;
  readonly logicalType?: string;
  readonly scale?: unknown;
  readonly memoir?: string;
  readonly fields?: readonly { readonly name: string; readonly type: unknown; readonly default?: unknown }[];
}

/**
 * Compiles a lossless decoder for the schema of any writer. It returns plain data with `AvroObject` and `LogicalValue`
 * in it. A long is a number if it is a safe integer, and a bigint otherwise.
 *
 * @throws an error of avsc if the schema is invalid
 */
export function schemaReader(schema: unknown): RowReader {
  const options = { typeHook, omitRecordMethods: true, noAnonymousTypes: true };
  return avscReader(
    avsc.Type.forSchema(withValidNames(schema) as avsc.Schema, options as unknown as avsc.ForSchemaOptions),
  );
}

function typeHook(part: unknown, options: TypeOptions): TapType | undefined {
  // The branch selector is a dummy, because it is only used for writing.
  if (Array.isArray(part)) return unionType(() => 0, part, options);
  // For the name of a primitive, avsc calls the hook again with an object.
  const schema = part as SchemaObject;
  const { logicalType = CONNECT_TYPES.get(schema['connect.name']), scale, memoir } = schema;
  const annotate = (raw: LogicalValue['raw']): unknown =>
    logicalType === undefined ? raw : new LogicalValue(logicalType, scale, raw);
  switch (schema.type) {
    case 'int':
      return converting(types.IntType, schema, options, annotate);
    case 'long':
      return converting(BigintType, schema, options, (long: bigint) =>
        annotate(memoir !== 'bigint' && Number.isSafeInteger(Number(long)) ? Number(long) : long),
      );
    case 'bytes':
      return converting(BinaryType, schema, options, annotate);
    case 'fixed':
      return converting(types.FixedType, schema, options, (bytes: Uint8Array) => annotate(new Uint8Array(bytes)));
    case 'string':
      return memoir === 'plain' ? new PlainType(schema, options) : new TextType(schema, options);
    case 'enum':
      return converting(types.EnumType, schema, options, (symbol: string, type) =>
        isOurs(type) ? fromSymbol(symbol) : symbol,
      );
    case 'array':
      return new ListType(schema, options);
    case 'map':
      return new StringMapType(schema, options);
    case 'record':
    case 'error':
      return recordType(schema, options);
    default:
      return undefined;
  }
}

/** Creates a type that converts each value that `Base` reads. */
function converting(
  Base: typeof types.IntType,
  schema: SchemaObject,
  options: TypeOptions,
  convert: (value: never, type: avsc.Type) => unknown,
): TapType {
  class ConvertingType extends Base {
    override _read(tap: Tap): unknown {
      return convert(super._read(tap) as never, this);
    }
  }
  return new ConvertingType(schema, options);
}

function recordType(schema: SchemaObject, options: TypeOptions): TapType {
  class NamedRecordType extends types.RecordType {
    override _createReader(): (tap: Tap) => unknown {
      const steps = schema.fields!.map(({ name, default: fallback }, i) => ({
        name: isOurs(this) ? fromAvroName(name) : name,
        read:
          isOurs(this) && fallback === null
            ? optionalReader(this.fields[i]!.type, `${this.name}.${name}`)
            : (tap: Tap) => this.fields[i]!.type._read(tap),
      }));
      return (tap) => {
        const fields: Record<string, unknown> = {};
        for (const { name, read } of steps) {
          const value = read(tap);
          if (value !== undefined) setOwn(fields, name, value);
        }
        return new AvroObject(this.name!, fields);
      };
    }
  }
  // A writer's defaults play no part in decoding, and avsc rejects some that other libraries write.
  const fields = schema.fields?.map(({ name, type }) => ({ name: avroName(name), type }));
  return new NamedRecordType({ ...schema, fields }, options);
}

/** Reads an optional field as `AvroSchemaBuilder` declares it. Returns undefined if the field is absent. */
function optionalReader(type: TapType, path: string): (tap: Tap) => unknown {
  const branches = (type as { readonly types?: readonly avsc.Type[] }).types ?? [];
  if (branches[0]?.typeName !== 'null') return (tap) => type._read(tap);
  const isWrapped = branches.length === 2 && branches[1]!.name === `${path}.some`;
  return (tap) => {
    const start = tap.pos;
    if (tap.readLong() === 0) return undefined;
    tap.pos = start;
    const value = type._read(tap);
    return isWrapped ? (value as AvroObject).fields['value'] : value;
  };
}

/** Escapes the type names that avsc rejects but others write, such as the empty name of Polars or `db-1.public`. */
function withValidNames(schema: unknown): unknown {
  if (typeof schema === 'string') return schema.replace(/^$|[^\w.]|(?<=^|\.)\d/gu, avroName);
  if (Array.isArray(schema)) return schema.map(withValidNames);
  if (!isPlainObject(schema)) return schema;
  const fields = (schema as SchemaObject).fields?.map((field) => ({ ...field, type: withValidNames(field.type) }));
  const keys = ['name', 'items', 'values', ...(schema['namespace'] === '' ? [] : ['namespace'])];
  return {
    ...schema,
    ...Object.fromEntries(keys.map((key) => [key, withValidNames(schema[key])])),
    fields,
    aliases: [],
  };
}
