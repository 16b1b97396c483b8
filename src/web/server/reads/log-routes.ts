import type { Position } from '../../../core/facade.js';
import { internalsOf, SETUP } from '../../../store/facade.js';
import type { Policy } from '../access/policy.js';
import { badRequest } from '../http/problems.js';
import { refTo, type Schemas } from '../openapi/json-schema.js';
import type { RequestContext } from '../request-context.js';
import type { JsonObject, Route } from '../route.js';
import { ChangeWriter, eventWriter, type Selected } from './batch-writers.js';
import { reach } from './catch-up.js';
import { LogStream, type BatchWriter } from './follow-log.js';
import { checkedOffset, stateBefore } from './log-reads.js';
import { LogWatch } from './log-watch.js';
import { positionParameter, readPosition } from './parameters.js';
import type { ReadParts } from './read-parts.js';
import { BATCH_MEMBERS, changeMembers, listOf, OBJECT, objectOf, tableNameSchema, TEXT } from './schemas.js';
import { NDJSON, SSE, streamReply } from './stream-formats.js';

/** What a stream shows of each batch. */
interface Contents {
  /** The path of the route, and the member of its messages. */
  readonly name: 'changes' | 'events';
  readonly operationId: string;
  /** The parameter that selects some of the names. */
  readonly filter: string;
  readonly namesOf: (policy: Policy) => readonly string[];
  readonly createWriter: (context: RequestContext, selected: Selected) => BatchWriter;
  /** The members of a batch's message, besides those that both routes have. */
  readonly describeMembers: (schemas: Schemas) => JsonObject;
}

/** `GET changes`: the changes of rows from a position on. */
export function changesRoute(parts: ReadParts): Route {
  const { policy } = parts;
  return logRoute(parts, {
    name: 'changes',
    operationId: 'followChanges',
    filter: 'table',
    namesOf: ({ tables }) => [...tables.keys()],
    createWriter: (context, selected) => new ChangeWriter(parts, context, selected),
    describeMembers(schemas) {
      const row = { table: tableNameSchema(policy), key: listOf({}) };
      const change = objectOf({ ...row, ...changeMembers(policy, schemas) }, ['table', 'key', 'kind']);
      const erased = listOf(objectOf({ ...row, kind: { enum: ['update', 'delete'] } }));
      const description = 'Present if the batch is an erasure. A live stream gets the rows that the user could see.';
      return { changes: listOf(change), erased: { ...erased, description } };
    },
  });
}

/** `GET events`: the domain events from a position on. */
export function eventsRoute(parts: ReadParts): Route {
  return logRoute(parts, {
    name: 'events',
    operationId: 'followEvents',
    filter: 'type',
    namesOf: ({ eventTypes }) => eventTypes,
    createWriter: (context, selected) => eventWriter(parts, context, selected),
    describeMembers() {
      const position = { type: 'integer', description: 'The position of the event in its stream, from 1.' };
      return { events: listOf(objectOf({ type: TEXT, data: OBJECT, stream: TEXT, position }, ['type', 'data'])) };
    },
  });
}

function logRoute(parts: ReadParts, contents: Contents): Route {
  const { name, filter, namesOf, createWriter } = contents;
  const names = namesOf(parts.policy);
  const watch = new LogWatch(parts.store);
  return {
    method: 'GET',
    path: name,
    async handle(context) {
      const asked = context.query.getAll(filter);
      const unknown = asked.find((one) => !names.includes(one));
      if (unknown !== undefined) {
        if (filter === 'table') parts.policy.noteRefused(unknown);
        throw badRequest(filter, `${unknown} is unknown`);
      }
      const given = lastBatchOf(parts, context);
      const last = name === 'events' ? continued(parts, given) : given;
      await reach(parts, context, last, 'from');
      const start = { lineage: parts.store.lineage, offset: checkedOffset(parts.store, last, 'from') };
      const format = context.incoming.header('accept')?.toLowerCase().includes(SSE.type) === true ? SSE : NDJSON;
      const writer = createWriter(context, {
        names: new Set(asked.length > 0 ? asked : names),
        isFiltered: asked.length > 0,
        lineage: start.lineage,
        start: start.offset,
        format,
        metaNames: parts.policy.metaNames(context.user),
      });
      const stream = new LogStream(parts, context, { start, format, watch, writer });
      return streamReply(format, stream, () => stream.lastPosition());
    },
    describe: (schemas) => operationOf(contents, schemas),
  };
}

/** The last batch that the client already has. */
function lastBatchOf({ store }: ReadParts, { incoming, query }: RequestContext): number | Position {
  return (
    readPosition(incoming.header('last-event-id') || undefined, 'Last-Event-ID') ??
    stateBefore(readPosition(query.get('from'), 'from') ?? store.head + 1)
  );
}

/** Moves a position from before an erasure in a cluster to the current lineage. */
function continued({ store }: ReadParts, last: number | Position): number | Position {
  if (typeof last === 'number' || last.lineage === store.lineage) return last;
  const isContinued = internalsOf(store)[SETUP]?.().isInErasedLineage(last) === true;
  return isContinued ? { lineage: store.lineage, offset: last.offset } : last;
}

function operationOf({ name, operationId, filter, describeMembers }: Contents, schemas: Schemas): JsonObject {
  const type = { enum: ['batch', 'heartbeat', 'error'] };
  const members = { type, ...BATCH_MEMBERS, ...describeMembers(schemas), problem: refTo('Problem') };
  const content = { [NDJSON.type]: { schema: objectOf(members, ['type']) }, [SSE.type]: { schema: TEXT } };
  return {
    operationId,
    summary: `The ${name} from a position on, without gaps.`,
    parameters: [
      positionParameter('from', 'The first batch; by default the next new one.'),
      { name: filter, in: 'query', description: 'By default all that the user may follow.', schema: listOf(TEXT) },
      { name: 'Last-Event-ID', in: 'header', description: 'The last batch received. Replaces from.', schema: TEXT },
    ],
    responses: { 200: { description: 'A message on each line, or as the data of each event.', content } },
  };
}
