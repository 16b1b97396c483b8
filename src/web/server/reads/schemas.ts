import type { Policy } from '../access/policy.js';
import { jsonSchemaOf, refTo, type Schemas } from '../openapi/json-schema.js';
import type { JsonObject } from '../route.js';

export const TEXT = { type: 'string' };
export const OBJECT = { type: 'object' };

/** The member `definitions` of a request. */
export const DEFINITIONS = { ...OBJECT, description: 'The definitions that memoir/client has. Others leave it out.' };
export const VERSIONS = { ...OBJECT, additionalProperties: { type: 'integer' } };

export function objectOf(properties: JsonObject, required: readonly string[] = Object.keys(properties)): JsonObject {
  return { type: 'object', properties, required };
}

export function listOf(items: JsonObject): JsonObject {
  return { type: 'array', items };
}

export function jsonOf(schema: JsonObject): JsonObject {
  return { 'application/json': { schema } };
}

export function tableNameSchema({ tables }: Policy): JsonObject {
  return tables.size === 0 ? TEXT : { ...TEXT, enum: [...tables.keys()] };
}

/** A row of any served table. The last alternative is for rows that lack hidden fields. */
export function rowSchema({ tables }: Policy, schemas: Schemas): JsonObject {
  schemas['ServedRow'] ??= {
    description: 'A row, without the fields that are hidden from the user.',
    anyOf: [...Array.from(tables, ([name, { codec }]) => jsonSchemaOf(codec, schemas, name)), OBJECT],
  };
  return refTo('ServedRow');
}

export function querySchema(policy: Policy, schemas: Schemas): JsonObject {
  const options = {
    from: tableNameSchema(policy),
    where: OBJECT,
    select: listOf(TEXT),
    with: OBJECT,
    groupBy: { anyOf: [listOf({ anyOf: [TEXT, OBJECT] }), OBJECT] },
    measures: OBJECT,
    having: OBJECT,
    orderBy: { anyOf: [listOf(OBJECT), OBJECT] },
    after: TEXT,
    before: TEXT,
    offset: { type: 'integer', minimum: 0 },
    limit: { type: 'integer', minimum: 0 },
  };
  schemas['Query'] ??= { description: 'A query of memoir/query as data.', ...objectOf(options, ['from']) };
  return refTo('Query');
}

/** The members of a change, of which only `kind` is always present. */
export function changeMembers(policy: Policy, schemas: Schemas): JsonObject {
  const row = rowSchema(policy, schemas);
  return { kind: { enum: ['insert', 'update', 'delete'] }, before: row, after: row };
}

/** The members that come from a batch. `meta` is present if a property of it is visible. */
export const BATCH_MEMBERS = {
  position: refTo('Position'),
  at: { type: 'number', description: 'Milliseconds since 1970.' },
  meta: OBJECT,
};
