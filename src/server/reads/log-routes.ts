import type { Tables, View } from '../../entries/index.js';
import { PastRights } from '../access/past-rights.js';
import type { Row } from '../access/policy.js';
import { Rights } from '../access/rights.js';
import { badRequest } from '../http/problems.js';
import { refTo, type Schemas } from '../openapi/json-schema.js';
import type { JsonObject, Route } from '../route.js';
import { followLog, startOf, type AnyBatch } from './follow-log.js';
import { positionParameter } from './parameters.js';
import type { ReadParts } from './read-parts.js';
import { BATCH_MEMBERS, changeMembers, listOf, OBJECT, objectOf, tableNameSchema, TEXT } from './schemas.js';
import { NDJSON, SSE, streamReply, type Message, type StreamFormat } from './stream-formats.js';
import { visibleMeta } from './visible-meta.js';

/** What a stream shows of each batch. */
interface Contents {
  /** The path of the route, and the member of its messages. */
  readonly name: 'changes' | 'events';
  readonly operationId: string;
  /** The parameter that selects some of `names`. */
  readonly filter: string;
  readonly names: readonly string[];
  readonly visibleIn: (batch: AnyBatch, names: ReadonlySet<string>, rights: Rights, now: View<Tables>) => unknown[];
  readonly itemSchema: (schemas: Schemas) => JsonObject;
}

/** `GET changes`: the changes of rows from a position on. */
export function changesRoute(parts: ReadParts): Route {
  const { policy } = parts;
  return logRoute(parts, {
    name: 'changes',
    operationId: 'followChanges',
    filter: 'table',
    names: [...policy.tables.keys()],
    visibleIn(batch, tables, rights, now) {
      const past = new PastRights(rights, now);
      return batch.changes.flatMap(({ table, before, after }) => {
        if (!tables.has(table)) return [];
        const versions = { before: before as Row | undefined, after: after as Row | undefined };
        const change = past.changeOf(table, versions) ?? (past.hasLeft(table, versions) && { kind: 'delete' });
        return change === false ? [] : { table, key: rights.keyOf(table, (after ?? before) as Row), ...change };
      });
    },
    itemSchema: (schemas) =>
      objectOf({ table: tableNameSchema(policy), key: listOf({}), ...changeMembers(policy, schemas) }, [
        'table',
        'key',
        'kind',
      ]),
  });
}

/** `GET events`: the domain events from a position on. */
export function eventsRoute(parts: ReadParts): Route {
  const { policy } = parts;
  return logRoute(parts, {
    name: 'events',
    operationId: 'followEvents',
    filter: 'type',
    names: policy.eventTypes,
    // The position in a stream is left out: it would count hidden events.
    visibleIn: (batch, types, { user }, now) =>
      batch.events
        .filter((event) => types.has(event.type) && policy.mayRead(user, event, now))
        .map(({ type, data, stream }) => ({ type, data, stream })),
    itemSchema: () => objectOf({ type: TEXT, data: OBJECT, stream: TEXT }, ['type', 'data']),
  });
}

function logRoute({ store, policy }: ReadParts, contents: Contents): Route {
  const { name, filter, names, visibleIn } = contents;
  return {
    method: 'GET',
    path: name,
    handle(context) {
      const asked = context.query.getAll(filter);
      const unknown = asked.find((one) => !names.includes(one));
      if (unknown !== undefined) throw badRequest(filter, `${unknown} is unknown`);
      const selected = new Set(asked.length > 0 ? asked : names);
      const rights = new Rights(policy, context.user);
      const metaNames = policy.metaNames(context.user);
      const messages = followLog(store, startOf(store, context), context.signal, (batch) => {
        const items = store.read((now) => visibleIn(batch, selected, rights, now));
        return items.length > 0 ? { at: batch.at, meta: visibleMeta(batch.meta, metaNames), [name]: items } : undefined;
      });
      const format = context.incoming.header('accept')?.toLowerCase().includes(SSE.type) === true ? SSE : NDJSON;
      return streamReply(format, written(messages, format));
    },
    describe: (schemas) => operationOf(contents, schemas),
  };
}

async function* written(messages: AsyncIterable<Message>, { write }: StreamFormat): AsyncGenerator<string> {
  for await (const message of messages) yield write(message);
}

function operationOf({ name, operationId, filter, itemSchema }: Contents, schemas: Schemas): JsonObject {
  const type = { enum: ['batch', 'heartbeat', 'error'] };
  const members = { type, ...BATCH_MEMBERS, [name]: listOf(itemSchema(schemas)), problem: refTo('Problem') };
  const content = { [NDJSON.type]: { schema: objectOf(members, ['type']) }, [SSE.type]: { schema: TEXT } };
  return {
    operationId,
    summary: `The ${name} from a position on, without gaps.`,
    parameters: [
      positionParameter('from', 'The first batch; by default the next new one.'),
      { name: filter, in: 'query', description: 'By default all.', schema: listOf(TEXT) },
      { name: 'Last-Event-ID', in: 'header', description: 'The last batch received. Replaces from.', schema: TEXT },
    ],
    responses: { 200: { description: 'A message on each line, or as the data of each event.', content } },
  };
}
