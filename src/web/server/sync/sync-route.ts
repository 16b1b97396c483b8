import { refTo, type Schemas } from '../openapi/json-schema.js';
import type { ReadParts } from '../reads/read-parts.js';
import {
  DEFINITIONS,
  jsonOf,
  listOf,
  OBJECT,
  objectOf,
  querySchema,
  rowSchema,
  TEXT,
  VERSIONS,
} from '../reads/schemas.js';
import { NDJSON } from '../reads/stream-formats.js';
import type { JsonObject, Route } from '../route.js';
import { Hub } from './hub.js';
import { readSyncRequest } from './read-request.js';
import { SyncOpening } from './sync-opening.js';
import type { Tokens } from './tokens.js';

/** `POST sync`: the rows and results of some queries, and then their changes. */
export function syncRoute(reads: ReadParts, tokens: Tokens): Route {
  let hub: Hub | undefined;
  const dropEndedHub = (): void => {
    if (hub?.hasEnded === true) hub = undefined;
  };
  return {
    method: 'POST',
    path: 'sync',
    async handle(context) {
      const request = await readSyncRequest(context);
      context.check();
      if (hub?.hasEnded !== false) hub = new Hub(reads, tokens);
      hub.enter(context);
      const opening = new SyncOpening({ ...reads, tokens, encoder: hub.encoder }, hub, context, request);
      context.onAbort(dropEndedHub);
      return opening.answer();
    },
    describe: (schemas) => operationOf(reads, schemas),
  };
}

function operationOf({ policy }: ReadParts, schemas: Schemas): JsonObject {
  const mapOf = (values: JsonObject): JsonObject => ({ ...OBJECT, additionalProperties: values });
  const subscriptions = listOf(querySchema(policy, schemas));
  const resume = objectOf({ owner: TEXT, token: TEXT, subscriptions });
  const user = { type: ['string', 'number'] };
  const revision = { type: 'integer' };
  const replaces = objectOf({ stream: TEXT, revision });
  const texts = listOf(TEXT);
  const request = { subscriptions, resume, replaces, clients: texts, histories: texts, user, definitions: DEFINITIONS };
  const served = listOf({ enum: ['rows', 'result', 'failed'] });
  const start = { stream: TEXT, revision, owner: TEXT, served, hidden: mapOf(listOf(TEXT)), versions: VERSIONS };
  const message = {
    type: { enum: ['state', 'delta', 'heartbeat', 'error', 'changed'] },
    position: refTo('Position'),
    token: TEXT,
    lastErasure: { type: 'integer' },
    start: objectOf(start, ['owner', 'served', 'hidden']),
    put: mapOf(listOf(rowSchema(policy, schemas))),
    delete: mapOf(listOf(listOf({}))),
    results: OBJECT,
    applied: mapOf({ type: 'integer' }),
    revokedAt: { type: 'integer' },
    subscription: { type: 'integer' },
    problem: refTo('Problem'),
  };
  const content = { [NDJSON.type]: { schema: objectOf(message, ['type']) } };
  return {
    operationId: 'sync',
    summary: 'The rows and results of some queries, and then their changes.',
    requestBody: { required: true, content: jsonOf(objectOf(request, ['subscriptions'])) },
    responses: { 200: { description: 'A message on each line.', content } },
  };
}
