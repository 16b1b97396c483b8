import type { Position, TableDefinition } from '../../../core/facade.js';
import type { HistoryResponse } from '../../protocol/history.js';
import type { Reply } from '../http/exchange.js';
import { fieldsOf } from '../http/json-body.js';
import { badRequest, ProblemError } from '../http/problems.js';
import { refTo, type Schemas } from '../openapi/json-schema.js';
import { ClientTables } from '../releases/client-tables.js';
import type { RequestContext } from '../request-context.js';
import type { JsonObject, Route } from '../route.js';
import { reach } from './catch-up.js';
import { stateBefore } from './log-reads.js';
import { positionParameter, readPosition, readValue } from './parameters.js';
import type { ReadParts } from './read-parts.js';
import {
  BATCH_MEMBERS,
  changeMembers,
  DEFINITIONS,
  jsonOf,
  listOf,
  objectOf,
  tableNameSchema,
  TEXT,
  VERSIONS,
} from './schemas.js';
import { VisibleHistory, type AskedRow } from './visible-history.js';

/** `GET tables/{table}/history` and `POST history`: the changes of one row. A hidden row has none. */
export function historyRoutes(parts: ReadParts): readonly Route[] {
  return [
    {
      method: 'GET',
      path: 'tables/{table}/history',
      handle: (context) => answerGet(parts, context),
      describe: (schemas) => describeGet(parts, schemas),
    },
    {
      method: 'POST',
      path: 'history',
      handle: (context) => answerPost(parts, context),
      describe: (schemas) => describePost(parts, schemas),
    },
  ];
}

async function answerGet(parts: ReadParts, context: RequestContext): Promise<Reply> {
  const { params, query } = context;
  const name = params['table']!;
  const table = parts.policy.tables.get(name);
  if (table === undefined) {
    parts.policy.noteRefused(name);
    throw new ProblemError(404, { code: 'OptionInvalid', reason: 'NotFound', detail: `there is no table ${name}` });
  }
  const from = query.get('from') === 'oldest' ? 'oldest' : readPosition(query.get('from'), 'from');
  const to = readPosition(query.get('to'), 'to');
  const key = readKey(parseKey(query.get('key')), table);
  const history = new VisibleHistory(parts, context, { table: name, key, from, to });
  if (from !== undefined && from !== 'oldest') await reach(parts, context, stateBefore(from), 'from');
  if (to !== undefined) await reach(parts, context, to, 'to');
  return await history.reply();
}

async function answerPost(parts: ReadParts, context: RequestContext): Promise<Reply> {
  const body = fieldsOf(await context.json(), '', ['table', 'key', 'from', 'limit', 'user', 'definitions']);
  context.checkCaller(body.user, body.definitions !== undefined);
  const limit = readLimit(body.limit);
  const { from } = body;
  if (from !== undefined && from !== 'oldest') throw badRequest('from', 'must be "oldest", or left out');
  const client = ClientTables.read(body.definitions, parts);
  const members = (position: Position, hasMore: boolean) =>
    ({ position, hasMore, versions: client?.versions }) satisfies Omit<HistoryResponse, 'changes'>;
  return await new VisibleHistory(parts, context, { ...readRow(body, client, parts), from, limit, members }).reply();
}

function readRow(
  { table: asked, key }: { readonly table?: unknown; readonly key?: unknown },
  client: ClientTables | undefined,
  { policy }: ReadParts,
): AskedRow {
  if (typeof asked !== 'string') throw badRequest('table', 'must be the name of a table');
  const translation = client?.find(asked);
  const table = client === undefined ? asked : translation?.served.name;
  if (table === undefined || !policy.tables.has(table)) {
    policy.noteRefused(asked);
    throw badRequest('table', 'is not a table that is served');
  }
  return { table, key: readKey(key, policy.tables.get(table)!), translation };
}

function readLimit(json: unknown): number | undefined {
  if (json === undefined || (Number.isSafeInteger(json) && (json as number) >= 1)) return json as number | undefined;
  throw badRequest('limit', 'must be a whole number from 1');
}

/** Parses a key as JSON. Text that is not valid JSON is used as a string key. */
function parseKey(text: string | null): unknown {
  try {
    return text === null ? undefined : JSON.parse(text);
  } catch {
    return text;
  }
}

function readKey(json: unknown, { primaryKey, bare }: TableDefinition): unknown {
  if (json === undefined) throw badRequest('key', 'is missing');
  const key = [readValue(json, 'key')].flat();
  if (key.length !== primaryKey.length) throw badRequest('key', `must have the values of ${primaryKey.join(', ')}`);
  return bare ? key[0] : key;
}

function describeGet(parts: ReadParts, schemas: Schemas): JsonObject {
  const key = 'The primary key as JSON: 17, "a" or ["a",17]. A text that is not JSON stands for itself.';
  const answer = objectOf({ changes: changesSchema(parts, schemas) });
  return {
    operationId: 'getHistory',
    summary: 'The changes of a row, oldest first.',
    parameters: [
      { name: 'table', in: 'path', required: true, schema: tableNameSchema(parts.policy) },
      { name: 'key', in: 'query', required: true, description: key, schema: TEXT },
      positionParameter('from', 'The first batch, or "oldest" for the oldest that can be read. Default: batch 1.'),
      positionParameter('to', 'The last batch.'),
    ],
    responses: { 200: { description: 'The changes that the user may see.', content: jsonOf(answer) } },
  };
}

function describePost(parts: ReadParts, schemas: Schemas): JsonObject {
  const request = {
    table: tableNameSchema(parts.policy),
    key: { description: 'The primary key: 17, "a" or ["a",17].' },
    from: { enum: ['oldest'], description: 'Accepts a history whose first batches cannot be read any more.' },
    limit: { type: 'integer', minimum: 1, description: 'Only this number of the newest changes.' },
    user: { type: ['string', 'number'], description: 'The id of the user who must be logged in.' },
    definitions: DEFINITIONS,
  };
  const members = {
    position: refTo('Position'),
    changes: changesSchema(parts, schemas),
    hasMore: { type: 'boolean', description: 'True if the limit has left out older changes.' },
    versions: VERSIONS,
  };
  const answer = objectOf(members, ['position', 'changes', 'hasMore']);
  return {
    operationId: 'readHistory',
    summary: 'The newest changes of a row, oldest first.',
    requestBody: { required: true, content: jsonOf(objectOf(request, ['table', 'key'])) },
    responses: {
      200: { description: 'The changes that the user may see, up to a position.', content: jsonOf(answer) },
    },
  };
}

function changesSchema({ policy }: ReadParts, schemas: Schemas): JsonObject {
  return listOf(objectOf({ ...BATCH_MEMBERS, ...changeMembers(policy, schemas) }, ['position', 'at', 'kind']));
}
