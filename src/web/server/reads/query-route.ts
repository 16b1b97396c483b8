import { MemoirError, type Position, type Steps, type Tables, type View } from '../../../core/facade.js';
import { compileQuery, Run } from '../../../query/facade.js';
import { PastRights } from '../access/past-rights.js';
import { Rights } from '../access/rights.js';
import { UserQuery } from '../access/user-query.js';
import type { Reply } from '../http/exchange.js';
import { fieldsOf } from '../http/json-body.js';
import { outputReply } from '../http/output-reply.js';
import { badRequest, ProblemError } from '../http/problems.js';
import { refTo } from '../openapi/json-schema.js';
import { ClientTables } from '../releases/client-tables.js';
import type { RequestContext } from '../request-context.js';
import { Output } from '../resources/output.js';
import { QueryMeter } from '../resources/query-meter.js';
import type { Route } from '../route.js';
import { reach } from './catch-up.js';
import { readValue } from './parameters.js';
import { positionOf, type ReadParts } from './read-parts.js';
import { ResultWriter } from './result-writer.js';
import { DEFINITIONS, jsonOf, objectOf, querySchema, TEXT, VERSIONS } from './schemas.js';
import { toWire } from '../../protocol/wire-values.js';

const TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/;

/** `POST query`: runs a query on the present state or a past one. */
export function queryRoute(parts: ReadParts): Route {
  const { policy } = parts;
  return {
    method: 'POST',
    path: 'query',
    async handle(context) {
      const body = fieldsOf(await context.json(), '', ['query', 'at', 'user', 'definitions']);
      context.checkUser(body.user);
      const at = body.at === undefined ? undefined : readPoint(body.at);
      if (at !== undefined && !(at instanceof Date)) await reach(parts, context, at, 'at');
      return context.run(answer(parts, context, body, at));
    },
    describe(schemas) {
      const time = { ...TEXT, format: 'date-time' };
      const at = { anyOf: [{ type: 'integer' }, refTo('Position'), time, objectOf({ $date: { type: 'number' } })] };
      const user = { type: ['string', 'number'] };
      const next = { ...TEXT, description: 'If rows follow the limit: the cursor for `after`.' };
      const previous = { ...TEXT, description: 'Unless this is the first page: the cursor for `before`.' };
      const result = objectOf({ position: refTo('Position'), result: {}, next, previous, versions: VERSIONS }, [
        'position',
        'result',
      ]);
      return {
        operationId: 'runQuery',
        summary: 'Runs a query, now or at an offset or time.',
        requestBody: {
          required: true,
          content: jsonOf(
            objectOf({ query: querySchema(policy, schemas), at, user, definitions: DEFINITIONS }, ['query']),
          ),
        },
        responses: { 200: { description: 'The result, and the state that it is of.', content: jsonOf(result) } },
      };
    },
  };
}

function* answer(
  parts: ReadParts,
  context: RequestContext,
  body: { readonly query?: unknown; readonly definitions?: unknown },
  at: number | Date | Position | undefined,
): Steps<Reply> {
  const { policy, limits, reader } = parts;
  const client = ClientTables.read(body.definitions, parts);
  const query = new UserQuery(body.query, new Rights(policy, context.user), limits, client);
  const charge = context.charge();

  function* reply(view: View<Tables>, past?: PastRights): Steps<Reply> {
    // The reply starts over after an erasure, and when a part of a past state has been loaded.
    charge.resize(0);
    using working = context.charge();
    const read = compileQuery(query.guarded({ ruleOf: past && ((table) => past.ruleOf(table, view.offset)) }));
    const { rows, ...cursors } = yield* read(
      new Run(view, new QueryMeter(parts, working)),
      query.selection.limit < Infinity,
    );
    const output = new Output(charge);
    output.write(`{"position":${JSON.stringify(positionOf(view))},"result":`);
    yield* new ResultWriter(parts, output).write(query.resultPart(), rows);
    for (const [name, cursor] of Object.entries(cursors))
      output.write(`,"${name}":${JSON.stringify(query.presentCursor(cursor))}`);
    output.write(client === undefined ? '}' : `,"versions":${JSON.stringify(toWire(client.versions))}}`);
    return outputReply(output);
  }

  if (at === undefined) return yield* reader.present(context, reply);
  const inPast = reader.past(context, at, (past) =>
    reader.present(context, function* (present) {
      using working = context.charge();
      using rights = new PastRights(parts, context, query.rights);
      rights.judgeBy(present, new QueryMeter(parts, working));
      return yield* reply(past, rights);
    }),
  );
  return yield* orGone(inPast);
}

/**
 * Turns `ProjectionStale` into 410 Gone: rows that a projection lacks in a past state never appear, so retries fail.
 */
function* orGone(steps: Steps<Reply>): Steps<Reply> {
  try {
    return yield* steps;
  } catch (error) {
    if (!(error instanceof MemoirError && error.code === 'ProjectionStale')) throw error;
    throw new ProblemError(410, {
      code: error.code,
      detail: 'a projection is not up to date in that state',
      path: 'at',
    });
  }
}

function readPoint(json: unknown): number | Date | Position {
  const point = typeof json === 'string' && TIME.test(json) ? new Date(json) : readValue(json, 'at');
  if (point instanceof Date && !Number.isNaN(point.getTime())) return point;
  const { lineage, offset = point } = (point ?? {}) as Partial<Position>;
  const isOffset = Number.isSafeInteger(offset) && (offset as number) >= 0;
  if (isOffset && (offset === point || typeof lineage === 'string')) return point as number | Position;
  throw badRequest(
    'at',
    'must be an offset, { lineage, offset }, or a time with its zone such as 2030-01-31T12:00:00Z',
  );
}
