import { readShape } from '../../codecs/schema/parse-shape.js';
import type { FieldShape, Shape } from '../../codecs/shapes/shape.js';
import type { Described } from './definitions.js';

/** The maximum length of a name. It bounds how much a row can grow when its fields are renamed. */
const NAME_LENGTH_MAX = 256;

type Json = Readonly<Record<string, unknown>>;

/** Reads the description of a client's table; undefined if it is invalid. */
export function readDescription(text: string): Described | undefined {
  try {
    const { primaryKey, references, shape, version } = JSON.parse(text) as Json;
    if (version !== undefined && typeof version !== 'number') return undefined;
    return {
      version,
      primaryKey: readNames(primaryKey),
      references: (references as readonly Json[]).map(({ name, fields }) => ({
        name: readName(name),
        fields: readNames(fields),
      })),
      shape: withAliases(readShape(shape), shape),
    };
  } catch {
    return undefined;
  }
}

/** Adds the aliases, which `readShape` omits. @param json the JSON from which the shape was read */
function withAliases(shape: Shape, json: unknown): Shape {
  const { item, items, branches, fields } = json as Json;
  const each = (shapes: readonly Shape[], list: unknown): Shape[] =>
    shapes.map((one, i) => withAliases(one, (list as readonly unknown[])[i]));
  switch (shape.kind) {
    case 'list':
    case 'map':
      return { ...shape, item: withAliases(shape.item, item) };
    case 'tuple':
      return { ...shape, items: each(shape.items, items) };
    case 'union':
      return { ...shape, branches: each(shape.branches, branches) };
    case 'record':
      return { ...shape, fields: shape.fields.map((field, i) => readField(field, (fields as readonly Json[])[i]!)) };
    default:
      return shape;
  }
}

function readField({ name, shape, optional }: FieldShape, json: Json): FieldShape {
  const aliases = readNames(json['aliases'] ?? []);
  const nested = ((json['nested'] ?? []) as readonly (readonly [unknown, Json])[]).map(
    ([path, options]) => [String(path), { aliases: readNames(options['aliases'] ?? []) }] as const,
  );
  return { name: readName(name), shape: withAliases(shape, json['shape']), optional, aliases, nested };
}

function readNames(json: unknown): readonly string[] {
  if (!Array.isArray(json)) throw new TypeError('expected a list of names');
  return json.map(readName);
}

function readName(json: unknown): string {
  if (typeof json !== 'string' || json.length > NAME_LENGTH_MAX) throw new TypeError('expected a name');
  return json;
}
