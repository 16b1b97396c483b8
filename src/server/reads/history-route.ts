import type { RowChange } from '../../entries/index.js';
import { PastRights } from '../access/past-rights.js';
import type { Row, ServedTable } from '../access/policy.js';
import { Rights } from '../access/rights.js';
import { jsonReply, type Reply } from '../http/exchange.js';
import { badRequest, limitExceeded, ProblemError } from '../http/problems.js';
import type { RequestContext } from '../request-context.js';
import type { Route } from '../route.js';
import { positionParameter, readPosition, readValue } from './parameters.js';
import type { ReadParts } from './read-parts.js';
import { BATCH_MEMBERS, changeMembers, jsonOf, listOf, objectOf, tableNameSchema, TEXT } from './schemas.js';
import { visibleMeta } from './visible-meta.js';

const KEY = 'The primary key as JSON: 17, "a" or ["a",17]. A text that is not JSON stands for itself.';

/** `GET tables/{table}/history`: the changes of one row. A hidden row has none, like one that never existed. */
export function historyRoute(parts: ReadParts): Route {
  return {
    method: 'GET',
    path: 'tables/{table}/history',
    handle: (context) => answer(parts, context),
    describe(schemas) {
      const members = { ...BATCH_MEMBERS, ...changeMembers(parts.policy, schemas) };
      const body = objectOf({ changes: listOf(objectOf(members, ['position', 'at', 'kind'])) });
      return {
        operationId: 'getHistory',
        summary: 'The changes of a row, oldest first.',
        parameters: [
          { name: 'table', in: 'path', required: true, schema: tableNameSchema(parts.policy) },
          { name: 'key', in: 'query', required: true, description: KEY, schema: TEXT },
          positionParameter('from', 'The first batch.'),
          positionParameter('to', 'The last batch.'),
        ],
        responses: { 200: { description: 'The changes that the user may see.', content: jsonOf(body) } },
      };
    },
  };
}

async function answer({ store, policy, limits, turns }: ReadParts, context: RequestContext): Promise<Reply> {
  const { params, query, user, signal } = context;
  const name = params['table']!;
  const table = policy.tables.get(name);
  if (table === undefined)
    throw new ProblemError(404, { code: 'OptionInvalid', reason: 'NotFound', detail: `there is no table ${name}` });
  const [from, to] = ['from', 'to'].map((bound) => readPosition(query.get(bound), bound));
  const range = { signal, ...(from !== undefined && { from }), ...(to !== undefined && { to }) };
  const { lineage } = store;
  const all = await store.historyAsync(name, readKey(query.get('key'), table), range);
  const metaNames = policy.metaNames(user);
  const visible = (rights: PastRights) =>
    (all as readonly RowChange<Row>[]).flatMap((one) => {
      const change = rights.changeOf(name, one);
      const position = { lineage, offset: one.offset };
      return change === undefined ? [] : { position, at: one.at, meta: visibleMeta(one.meta, metaNames), ...change };
    });
  return turns.run(context, () => {
    const changes = store.read((present) => visible(new PastRights(new Rights(policy, user), present)));
    if (changes.length > limits.rowsPerQuery) throw limitExceeded(limits, 'rowsPerQuery');
    return jsonReply({ changes });
  });
}

function readKey(text: string | null, { primaryKey, bare }: ServedTable): unknown {
  if (text === null) throw badRequest('key', 'is missing');
  let json: unknown = text;
  try {
    json = JSON.parse(text);
  } catch {
    // It stands for itself.
  }
  const key = [readValue(json, 'key')].flat();
  if (key.length !== primaryKey.length) throw badRequest('key', `must have the values of ${primaryKey.join(', ')}`);
  return bare ? key[0] : key;
}
