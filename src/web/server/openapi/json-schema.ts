import type { Codec, StandardSchema } from '../../../core/facade.js';
import { wireSchemaOf } from '../../protocol/wire-schema.js';
import type { JsonObject } from '../route.js';

/** The schemas in the components of an OpenAPI document, by name. */
export type Schemas = Record<string, JsonObject>;

export function refTo(name: string): JsonObject {
  return { $ref: `#/components/schemas/${name}` };
}

/** Adds the schema of a codec's values, and returns a reference to it. */
export function jsonSchemaOf(codec: Codec, schemas: Schemas, name = 'Value'): JsonObject {
  return addSchema(name, wireSchemaOf(codec), schemas);
}

/** Standard JSON Schema: https://standardschema.dev/json-schema. */
interface Converter {
  readonly jsonSchema?: { readonly input: (options: { readonly target: string }) => JsonObject };
}

/** The JSON Schema for a command's input. Prefers the schema library's own, which has defaults and constraints. */
export function inputSchemaOf(
  { codec, schema }: { readonly codec: Codec; readonly schema?: StandardSchema },
  schemas: Schemas,
  name: string,
): JsonObject {
  let own: JsonObject | undefined;
  try {
    own = (schema?.['~standard'] as Converter | undefined)?.jsonSchema?.input({ target: 'draft-2020-12' });
  } catch {
    // A converter throws for what JSON lacks, such as dates.
  }
  return own === undefined ? jsonSchemaOf(codec, schemas, name) : addSchema(name, own, schemas);
}

/** Adds a schema under a free name, and each of its `$defs` beside it. Returns a reference to it. */
export function addSchema(wanted: string, schema: JsonObject, schemas: Schemas): JsonObject {
  const { $schema: _dialect, $defs = {}, ...root } = schema;
  const name = reserve(wanted, schemas);
  const parts = new Map<string, { readonly name: string; readonly schema: unknown }>([['#', { name, schema: root }]]);
  for (const [key, one] of Object.entries($defs as JsonObject))
    parts.set(`#/$defs/${key}`, { name: reserve(`${name}.${key}`, schemas), schema: one });
  const relink = (key: string, value: unknown): unknown => {
    const target = key === '$ref' && typeof value === 'string' ? parts.get(value) : undefined;
    return target === undefined ? value : refTo(target.name)['$ref'];
  };
  for (const part of parts.values()) schemas[part.name] = JSON.parse(JSON.stringify(part.schema, relink)) as JsonObject;
  return refTo(name);
}

/** Reserves an unused component name, with only the characters that OpenAPI allows. */
function reserve(wanted: string, schemas: Schemas): string {
  const base = wanted.replaceAll(/[^\w.-]/g, '_');
  let name = base;
  for (let n = 2; name in schemas; n++) name = `${base}${n}`;
  schemas[name] = {};
  return name;
}
