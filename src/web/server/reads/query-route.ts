import type { Position, Steps, Tables, View } from '../../../core/facade.js';
import { compileQuery, Run } from '../../../query/facade.js';
import { Rights } from '../access/rights.js';
import { UserQuery } from '../access/user-query.js';
import type { Reply } from '../http/exchange.js';
import { fieldsOf } from '../http/json-body.js';
import { outputReply } from '../http/output-reply.js';
import { refTo } from '../openapi/json-schema.js';
import { ClientTables } from '../releases/client-tables.js';
import type { RequestContext } from '../request-context.js';
import { Output } from '../resources/output.js';
import { QueryMeter } from '../resources/query-meter.js';
import type { Route } from '../route.js';
import { reach } from './catch-up.js';
import { readPoint } from './parameters.js';
import { readPast } from './past-query.js';
import { positionOf, type ReadParts } from './read-parts.js';
import { ResultWriter } from './result-writer.js';
import { DEFINITIONS, jsonOf, objectOf, querySchema, TEXT, VERSIONS } from './schemas.js';
import { toWire } from '../../protocol/wire-values.js';

/** `POST query`: runs a query on the present state or a past one. */
export function queryRoute(parts: ReadParts): Route {
  const { policy } = parts;
  return {
    method: 'POST',
    path: 'query',
    async handle(context) {
      const body = fieldsOf(await context.json(), '', ['query', 'at', 'user', 'definitions']);
      context.checkCaller(body.user, body.definitions !== undefined);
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

  function* reply(view: View<Tables>, selection = query.guarded()): Steps<Reply> {
    // The reply starts over after an erasure, and when a part of a past state has been loaded.
    charge.resize(0);
    using working = context.charge();
    const read = compileQuery(selection);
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

  if (at === undefined) return yield* reader.present(context, (view) => reply(view));
  return yield* readPast(parts, context, query, at, reply);
}
