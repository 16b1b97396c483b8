// Describes what a schema declares beside its structure: checks with their constants, and defaults. It reads no source
// text and no messages, so all builds of a program agree. The result is part of the digests of a bare state machine.

import { guarded } from '../../platform/runtime/purity-guard.js';
import { digestOf } from '../schema-history/digests.js';
import { isObject } from '../values/codec.js';
import { ARKTYPE_OPTIONS } from './arktype.js';
import { jsonSchemaOf } from './json-schema.js';
import type { StandardSchema } from './standard-schema.js';

type Node = Readonly<Record<string, unknown>>;

// The properties of a node of Zod, Valibot or JSON Schema that have further nodes, and those that have constants.
const PARTS = `checks pipe innerType wrapped element item items prefixItems rest catchall additionalProperties keyType
  key valueType value options anyOf oneOf allOf left right in out`.split(/\s+/);
const CONSTANTS = `check format value inclusive minimum maximum exclusiveMinimum exclusiveMaximum multipleOf length
  size minLength maxLength minItems maxItems pattern prefix suffix includes position coerce requirement default
  defaultValue fallback`.split(/\s+/);

/** These limit the traversal, because a recursive schema may create new nodes forever. */
const DEPTH_MAX = 64;
const NODES_MAX = 100_000;

/** Empty if the schema declares only a structure. */
export function declaredValues(schema: StandardSchema): string {
  const known = new Map<object, string>();
  const describe = (given: unknown, depth: number): string => {
    if (!isObject(given) || depth > DEPTH_MAX || known.size > NODES_MAX) return '';
    if (known.has(given)) return known.get(given)!;
    known.set(given, '');
    const node = ((given as Node)['_zod'] as { def: Node } | undefined)?.def ?? (given as Node);
    const parts = partsOf(node).map(([name, part]) => [name, describe(part, depth + 1)]);
    const found = [...constantsOf(node), ...parts].filter(([, text]) => text !== undefined && text !== '');
    known.set(given, found.length === 0 ? '' : digestOf(JSON.stringify(found)));
    return known.get(given)!;
  };
  const { vendor } = schema['~standard'];
  if ('_zod' in schema || vendor === 'valibot') return describe(schema, 0);
  return describe(jsonSchemaOf(schema, vendor === 'arktype' ? ARKTYPE_OPTIONS : undefined, 'input'), 0);
}

function partsOf(node: Node): readonly (readonly [string, unknown])[] {
  const { getter } = node;
  const lazy: unknown = typeof getter === 'function' && getter.length === 0 ? getter() : undefined;
  const fields = Object.entries(node['shape'] ?? node['entries'] ?? node['properties'] ?? { lazy });
  return [...fields, ...PARTS.flatMap((key) => [node[key]].flat().map((part) => [key, part] as const))];
}

function constantsOf(node: Node): readonly (readonly [string, string | undefined])[] {
  // The type names an action of Valibot, or says that an object refuses other fields.
  const isRule = /validation|transformation/.test(String(node['kind'])) || /never|strict/.test(String(node['type']));
  return [...CONSTANTS, ...(isRule ? ['type'] : [])].filter((key) => key in node).map((key) => [key, read(node, key)]);
}

/** Undefined if the value varies: Zod has a getter for each default, which calls the default if that is a function. */
function read(node: Node, key: string): string | undefined {
  try {
    const [first, second] = guarded({ name: 'a default' }, () => [constantText(node[key]), constantText(node[key])]);
    return first === second ? first : undefined;
  } catch {
    return undefined;
  }
}

/** Like JSON, but with bigints, infinite numbers and regular expressions, and without schemas. */
export function constantText(value: unknown): string | undefined {
  return JSON.stringify(value, (_, part: unknown) => {
    if (isObject(part) && '~standard' in part) return undefined;
    return typeof part === 'bigint' || typeof part === 'number' || part instanceof RegExp ? [String(part)] : part;
  });
}
