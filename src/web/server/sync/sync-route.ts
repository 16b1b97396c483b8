import { CLIENTS_MAX, type SyncRequest, type SyncResume } from '../../protocol/sync.js';
import { fieldsOf } from '../http/json-body.js';
import { badRequest, limitExceeded } from '../http/problems.js';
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
import type { RequestContext } from '../request-context.js';
import type { JsonObject, Route } from '../route.js';
import { Hub } from './hub.js';
import { SyncOpening } from './sync-opening.js';
import type { Tokens } from './tokens.js';

const FIELDS = ['subscriptions', 'resume', 'replaces', 'clients', 'histories', 'user', 'definitions'] as const;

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

/** Reads the body of `POST sync`. Its definitions are checked later, and so is each of its queries. */
async function readSyncRequest(context: RequestContext): Promise<SyncRequest> {
  const body = fieldsOf(await context.json(), '', FIELDS);
  const { subscriptions, resume, replaces, clients = [], histories = [], user } = body;
  context.checkCaller(user, body.definitions !== undefined);
  if (!Array.isArray(subscriptions)) throw badRequest('subscriptions', 'must be a list of queries');
  if (subscriptions.length > context.limits.subscriptionsPerConnection)
    throw limitExceeded(context.limits, 'subscriptionsPerConnection');
  if (!Array.isArray(clients) || clients.length > CLIENTS_MAX || !clients.every(isText))
    throw badRequest('clients', `must be a list of at most ${CLIENTS_MAX} ids`);
  if (!Array.isArray(histories) || !histories.every(isText)) throw badRequest('histories', 'must be a list of tables');
  if (resume !== undefined) checkResume(resume);
  if (replaces !== undefined) checkReplaces(replaces);
  return body as SyncRequest;
}

function checkResume(json: unknown): asserts json is SyncResume {
  const { owner, token, subscriptions } = fieldsOf(json, 'resume', ['owner', 'token', 'subscriptions']);
  if (!isText(owner) || !isText(token) || !Array.isArray(subscriptions))
    throw badRequest('resume', 'must have the owner, the token and the subscriptions of an earlier stream');
}

function checkReplaces(json: unknown): void {
  const { stream, revision } = fieldsOf(json, 'replaces', ['stream', 'revision']);
  if (!isText(stream) || !Number.isSafeInteger(revision))
    throw badRequest('replaces', 'must have the id of a stream, and a whole number as revision');
}

function isText(json: unknown): boolean {
  return typeof json === 'string' && json.isWellFormed();
}
