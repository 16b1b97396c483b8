import { fromEnumValue } from '../shapes/enum-value.js';
import { avroName, definableName, fromAvroName } from '../shapes/avro-names.js';
import type { EnumValue, FieldShape, ScalarShape, Shape } from '../shapes/shape.js';

/** An Avro schema as plain data. The attribute `memoir` marks types that Avro lacks; other tools ignore it. */
export type AvroSchema = string | readonly AvroSchema[] | { readonly [name: string]: unknown };

/** The shape from which a schema was built, which determines the avsc type. */
export type Origin = Shape | OptionalShape | SomeShape;

/** An optional field: null if absent. */
export interface OptionalShape {
  readonly kind: 'optional';
  readonly shape: Shape;
}

/** The value of a field that may be absent or null, wrapped in a record of one field to distinguish the two. */
export interface SomeShape {
  readonly kind: 'some';
  readonly shape: Shape;
}

const SCALARS: Readonly<Record<ScalarShape['kind'], AvroSchema>> = {
  null: 'null',
  boolean: 'boolean',
  string: 'string',
  bytes: 'bytes',
  number: 'double',
  int: 'long',
  bigint: { type: 'long', memoir: 'bigint' },
  date: { type: 'long', logicalType: 'timestamp-millis' },
  plain: { type: 'string', memoir: 'plain' },
};

/** Builds the Avro schema of a shape, and records the shape from which each part was built. */
export class AvroSchemaBuilder {
  readonly origins = new Map<unknown, Origin>();
  readonly #namespace: string;

  constructor(namespace: string) {
    this.#namespace = namespace;
  }

  of(shape: Shape): AvroSchema {
    switch (shape.kind) {
      case 'ref':
        return this.#full(shape.name);
      case 'enum':
        return this.#from(shape, { type: 'enum', name: this.#full(shape.name), symbols: shape.values.map(symbolOf) });
      case 'list':
        return this.#from(shape, { type: 'array', items: this.of(shape.item) });
      case 'map':
        return this.#from(shape, { type: 'map', values: this.of(shape.item) });
      case 'record': {
        const fields = shape.fields.map((field) => this.#field(field, definableName(shape.name)));
        return this.#from(shape, { type: 'record', name: this.#full(shape.name), fields });
      }
      case 'tuple': {
        const fields = shape.items.map((item, i) => ({ name: avroName(String(i)), type: this.of(item) }));
        return this.#from(shape, { type: 'record', name: this.#full(shape.name), fields });
      }
      case 'union': {
        const branches = shape.branches.map((branch) => this.of(branch));
        return this.#from(shape, branches);
      }
      default:
        return SCALARS[shape.kind];
    }
  }

  #field({ name, shape, optional }: FieldShape, within: string): AvroSchema {
    const escaped = avroName(name);
    if (!optional) return { name: escaped, type: this.of(shape) };
    const type = this.#optional(shape, `${within}.${escaped}`);
    return { name: escaped, type, default: null };
  }

  #optional(shape: Shape, path: string): AvroSchema {
    const branches = shape.kind === 'union' ? shape.branches : [shape];
    if (!branches.some(({ kind }) => kind === 'null'))
      return this.#from({ kind: 'optional', shape }, ['null', ...branches.map((branch) => this.of(branch))]);
    const fields = [{ name: 'value', type: this.of(shape) }];
    const some = this.#from({ kind: 'some', shape }, { type: 'record', name: this.#full(`${path}.some`), fields });
    return this.#from({ kind: 'optional', shape }, ['null', some]);
  }

  #full(name: string): string {
    return `${this.#namespace}.${definableName(name)}`;
  }

  #from<S extends AvroSchema>(origin: Origin, schema: S): S {
    this.origins.set(schema, origin);
    return schema;
  }
}

/** The symbol of an enum value. Strings use their own name; other values have a prefix that no escaped name has. */
function symbolOf(value: EnumValue): string {
  const literal = fromEnumValue(value);
  return typeof literal === 'string' ? avroName(literal) : `_xof_${typeof literal}${avroName(`_${literal}`)}`;
}

/** The literal that `symbolOf` has turned into a symbol. */
export function fromSymbol(symbol: string): string | number | boolean | bigint {
  const [, type, escaped = symbol] = /^_xof_(boolean|number|bigint)_(.+)$/.exec(symbol) ?? [];
  const text = fromAvroName(escaped);
  if (type === 'boolean') return text === 'true';
  if (type === 'number') return Number(text);
  return type === 'bigint' ? BigInt(text) : text;
}

/** True for a type in memoir's namespace, where names are escaped and a default of null marks an optional field. */
export function isOurs({ name }: { readonly name?: string | undefined }): boolean {
  return name?.startsWith('memoir.') === true;
}
