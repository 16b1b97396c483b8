import * as t from 'io-ts';

import type { ReadNode } from './read-structure.js';
import type { StandardSchema } from './standard-schema.js';
import { list, literals, map, object, PLAIN, scalar, tuple, union } from './structural-codecs.js';

/** The keywords of JSON Schema 2020-12 that describe structure. A schema may also be a boolean, which has none. */
export interface JsonNode {
  readonly $ref?: string;
  readonly type?: string | readonly string[] | undefined;
  readonly const?: unknown;
  readonly enum?: readonly unknown[];
  readonly anyOf?: readonly JsonNode[];
  readonly oneOf?: readonly JsonNode[];
  readonly allOf?: readonly JsonNode[];
  readonly properties?: Readonly<Record<string, JsonNode>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: JsonNode | false;
  readonly patternProperties?: Readonly<Record<string, JsonNode>>;
  readonly items?: JsonNode | false;
  readonly prefixItems?: readonly JsonNode[];
  readonly minItems?: number;
}

type Side = 'input' | 'output';

/** Standard JSON Schema: https://standardschema.dev/json-schema. */
interface Converter {
  readonly jsonSchema?: Readonly<Record<Side, (options: object) => JsonNode>>;
}

/** The JSON Schema of a schema; one without keywords if the library has none, or cannot express it. */
export function jsonSchemaOf(schema: StandardSchema, libraryOptions?: object, side: Side = 'output'): JsonNode {
  try {
    return (schema['~standard'] as Converter).jsonSchema?.[side]({ target: 'draft-2020-12', libraryOptions }) ?? {};
  } catch {
    return {};
  }
}

export function jsonReader(root: JsonNode): ReadNode<JsonNode> {
  return (node, read, _transformed, loose) => {
    const { $ref, type, properties, additionalProperties: rest, items, prefixItems } = node;
    const members = node.anyOf ?? node.oneOf;
    const values = node.const === undefined ? node.enum : [node.const];
    if ($ref) return read(resolve(root, $ref));
    if (values) return literals(values);
    if (typeof type === 'object') return union(type.map((one) => read({ ...node, type: one })));
    if (loose && (members ?? node.allOf ?? prefixItems ?? properties ?? node.patternProperties)) {
      const parts = [members, node.allOf, prefixItems, items].flatMap((some) => some || []);
      const others = Object.values(node.patternProperties ?? {}).concat(rest || []);
      const named = object(Object.entries(properties ?? {}).map(([name, field]) => [name, read(field)]));
      const typed = others.map(read).filter((one) => one !== PLAIN);
      return loose(named, ...parts.map(read), ...typed.map(map));
    }
    if (members && !properties) return union(members.map(read));
    if (type === 'array') {
      if (!prefixItems) return list(read(items || {}));
      return items || (node.minItems ?? Infinity) < prefixItems.length ? undefined : tuple(prefixItems.map(read));
    }
    if (type !== 'object') return scalar(type);
    if (members || node.allOf || node.patternProperties) return undefined;
    const fields = Object.entries(properties ?? {});
    if (rest) return fields.length > 0 ? undefined : map(read(rest));
    // A nested object without `properties` accepts any object, unless `additionalProperties` is false.
    if (fields.length === 0 && rest !== false && node !== root) return undefined;
    return object(
      fields.map(([name, field]) => [
        name,
        union([read(field), ...(node.required?.includes(name) ? [] : [t.undefined])]),
      ]),
    );
  };
}

/** Resolves a JSON Pointer without escapes. A missing target gives the empty schema, which accepts anything. */
function resolve(root: JsonNode, reference: string): JsonNode {
  return reference
    .split('/')
    .reduce<object>((node, step) => (node as Record<string, object | undefined>)[step] ?? {}, { '#': root });
}
