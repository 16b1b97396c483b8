import type { JsonObject, Route } from '../route.js';
import { refTo, type Schemas } from './json-schema.js';

const TEXT = { type: 'string' };

const PROBLEM: JsonObject = {
  type: 'object',
  description: 'Problem details as in RFC 9457.',
  properties: {
    title: TEXT,
    status: { type: 'integer' },
    code: TEXT,
    reason: TEXT,
    detail: TEXT,
    path: { ...TEXT, description: 'The field at fault.' },
    limit: { type: 'object', properties: { name: TEXT, value: { type: 'number' } }, required: ['name', 'value'] },
    retryAfter: { type: 'integer', description: 'Seconds.' },
    outcomes: { type: 'array', description: 'If outcomes have no room: that of each command, or null.' },
    writer: { ...TEXT, description: 'The address of the process that accepts commands.' },
    data: { description: 'The data of a Rejection.' },
    userMessage: { ...TEXT, description: 'The text of a Rejection for the user.' },
  },
  required: ['title', 'status', 'code'],
};

const POSITION: JsonObject = {
  type: 'object',
  properties: { lineage: TEXT, offset: { type: 'integer', minimum: 0 } },
  required: ['lineage', 'offset'],
};

const ERRORS = { description: 'An error.', content: { 'application/problem+json': { schema: refTo('Problem') } } };

/** `GET openapi.json`. @param members replace those of the document, such as `info` */
export function openApiRoute(routes: readonly Route[], members: JsonObject = {}): Route {
  let body: string | undefined;
  const own: Route = {
    method: 'GET',
    path: 'openapi.json',
    handle: () => {
      body ??= JSON.stringify(documentOf([...routes, own], members));
      return { status: 200, headers: { 'content-type': 'application/json' }, body };
    },
    describe: () => ({
      operationId: 'getOpenApi',
      responses: { 200: { description: 'This document.', content: { 'application/json': {} } } },
    }),
  };
  return own;
}

function documentOf(routes: readonly Route[], { components, ...members }: JsonObject): JsonObject {
  const schemas: Schemas = { Problem: PROBLEM, Position: POSITION };
  const paths: Record<string, JsonObject> = {};
  for (const route of routes) {
    const operation = route.describe(schemas);
    const responses = { ...(operation['responses'] as JsonObject), default: ERRORS };
    const path = `/${route.path}`;
    paths[path] = { ...paths[path], [route.method.toLowerCase()]: { ...operation, responses } };
  }
  return {
    openapi: '3.1.0',
    info: { title: 'memoir', version: '1' },
    // Relative to the document, so it is right wherever the handler is mounted.
    servers: [{ url: '.' }],
    ...members,
    paths,
    components: { ...(components as JsonObject | undefined), schemas },
  };
}
