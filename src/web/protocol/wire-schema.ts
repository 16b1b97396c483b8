import { shapeOf } from '../../codecs/shapes/shape-from-codec.js';
import { namedShapes } from '../../codecs/shapes/named-shapes.js';
import type { RecordShape, ScalarShape, Shape } from '../../codecs/shapes/shape.js';
import type { Codec } from '../../codecs/values/codec.js';

type JsonSchema = Readonly<Record<string, unknown>>;

/** The JSON Schema (2020-12) of a codec's values, as `toWire` converts them. */
export function wireSchemaOf(codec: Codec): JsonSchema {
  const shape = shapeOf(codec);
  const referenced = new Set<string>();
  const root = schemaOf(shape, referenced);
  const named = namedShapes(shape);
  // The loop also visits the names that it adds.
  const definitions: [string, JsonSchema][] = [];
  for (const name of referenced) definitions.push([name, schemaOf(named.get(name)!, referenced)]);
  return definitions.length === 0 ? root : { ...root, $defs: Object.fromEntries(definitions) };
}

function schemaOf(shape: Shape, referenced: Set<string>): JsonSchema {
  const inner = (part: Shape): JsonSchema => schemaOf(part, referenced);
  switch (shape.kind) {
    case 'enum':
      return { enum: shape.values.map((value) => (typeof value === 'object' ? { $bigint: value.bigint } : value)) };
    case 'list':
      return { type: 'array', items: inner(shape.item) };
    case 'map':
      return { type: 'object', additionalProperties: inner(shape.item) };
    case 'record':
      return recordSchema(shape, inner);
    case 'tuple': {
      const { length } = shape.items;
      const items = length === 0 ? {} : { prefixItems: shape.items.map(inner) };
      return { type: 'array', ...items, minItems: length, maxItems: length };
    }
    case 'union':
      return { anyOf: shape.branches.map(inner) };
    case 'ref':
      referenced.add(shape.name);
      return { $ref: `#/$defs/${shape.name}` };
    default:
      return scalarSchema(shape);
  }
}

function recordSchema({ fields }: RecordShape, inner: (part: Shape) => JsonSchema): JsonSchema {
  return {
    type: 'object',
    properties: Object.fromEntries(fields.map(({ name, shape }) => [name, inner(shape)])),
    required: fields.filter((field) => !field.optional && field.fallback === undefined).map(({ name }) => name),
  };
}

function scalarSchema({ kind }: ScalarShape): JsonSchema {
  switch (kind) {
    case 'int':
      return { type: 'integer' };
    case 'number':
      return { anyOf: [{ type: 'number' }, tagged('$number', { enum: ['NaN', 'Infinity', '-Infinity', '-0'] })] };
    case 'bigint':
      return tagged('$bigint', { type: 'string', pattern: '^-?[0-9]+$' });
    case 'date':
      return tagged('$date', { type: 'integer', description: 'Milliseconds since 1970.' });
    case 'bytes':
      return tagged('$bytes', { type: 'string', contentEncoding: 'base64url' });
    case 'plain':
      return {};
    default:
      return { type: kind };
  }
}

function tagged(name: string, schema: JsonSchema): JsonSchema {
  return { type: 'object', properties: { [name]: schema }, required: [name], additionalProperties: false };
}
