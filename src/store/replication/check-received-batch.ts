import type { EventDefinition } from '../../codecs/definitions/event.js';
import { toMemoirError, ValueError } from '../../codecs/bytes/value-error.js';
import { compareKeys } from '../../codecs/keys/key.js';
import { copyPlain, isPlainObject } from '../../codecs/values/plain-data.js';
import { TraversalLimits } from '../../codecs/values/traversal-limits.js';
import { SYSTEM_TABLES } from '../../codecs/schema/table-roles.js';
import { MemoirError, show } from '../../platform/errors.js';
import { createBatch, kindOf, type AnyBatch, type AnyChange, type AnyEvent, type Meta } from '../../log/batch.js';
import { NO_EVENTS } from '../../log/format/batch-coder.js';
import type { Engine } from '../../engine/tables/engine.js';
import { checkNextOffset } from './batch-applier.js';
import { refusal, type EventDefinitions } from '../../commands/events/emitted-events.js';

/** The store that receives the batch. */
export interface ReceivingStore {
  readonly engine: Engine;
  readonly events: EventDefinitions;
  readonly head: number;
}

/**
 * Copies a batch from another store and checks it: rows and events against their codecs, and keys against their rows.
 * The previous rows are taken from the state that it is applied to. Unique indexes are not checked, because the batch
 * has already been committed.
 *
 * @throws `Conflict` if it does not follow the head, `Damaged` if it is not a batch, `OptionInvalid` if it is filtered,
 *   `DefinitionInvalid` for an undefined table, `RowInvalid`, `UnknownField`, `EventUnknown`, `EventInvalid`,
 *   `MetaInvalid`
 */
export function checkReceivedBatch(given: unknown, receiving: ReceivingStore): AnyBatch {
  const batch = checkObject(given, 'a batch');
  const { offset, at, id, hasGeneratedId, meta = {}, changes, events = NO_EVENTS, sequences } = batch;
  if (!isOffset(offset) || !Number.isSafeInteger(at) || !Array.isArray(changes) || !Array.isArray(events))
    throw damaged(`not a valid batch (offset ${show(offset)}, time ${show(at)}): pass a batch from a store's stream`);
  // This comes before the offset, since a filter also skips whole batches. Markers and loads stand in for batches.
  if (batch['isFiltered'] === true || batch['marker'] !== undefined || batch['load'] !== undefined)
    throw filteredError(offset);
  // Check the offset first: a duplicate batch may not fit the current state, but must be reported as a conflict.
  checkNextOffset(offset, receiving.head);
  if (id !== undefined && typeof id !== 'string')
    throw damaged(`the id of batch ${offset} must be a string, got ${show(id)}`);
  if (!isPlainObject(meta))
    throw new MemoirError('MetaInvalid', `the meta of batch ${offset} must be a plain object, got ${show(meta)}`, {
      offset,
    });
  try {
    return createBatch({
      offset,
      at: at as number,
      id,
      hasGeneratedId: hasGeneratedId === true,
      meta: copyPlain(meta, 'MetaInvalid') as Meta,
      changes: changes.map((change) => checkChange(change, offset, receiving)),
      events: events.length === 0 ? NO_EVENTS : events.map((event) => checkEvent(event, offset, receiving)),
      sequences: sequences === undefined ? undefined : checkSequences(sequences, offset),
    });
  } catch (error) {
    throw toMemoirError(error, `batch ${offset}`);
  }
}

function checkChange(given: unknown, offset: number, { engine }: ReceivingStore): AnyChange {
  const { table: name, key, after: row } = checkObject(given, `a change of batch ${offset}`);
  const table = typeof name === 'string' ? engine.tables.get(name) : undefined;
  if (table === undefined) throw undefinedTable(name, offset);
  const after =
    row === undefined
      ? undefined
      : (table.definition.normalize(row, new TraversalLimits('RowInvalid')) as AnyChange['after']);
  const primaryKey = table.toPrimaryKey(key);
  if (after !== undefined && compareKeys(table.keyOf(after), primaryKey) !== 0)
    throw damaged(`batch ${offset} has a row of ${table.name} whose primary key is not ${show(key)}`);
  const before = table.rowByKey(primaryKey);
  if (before === undefined && after === undefined)
    throw damaged(
      `batch ${offset} deletes ${table.name} ${show(key)}, which does not exist, so it is from another log`,
    );
  return { table: table.name, key: copyPlain(key, 'Damaged'), kind: kindOf(before, after), before, after };
}

function filteredError(offset: number): MemoirError {
  const message =
    `batch ${offset} is filtered, but a replica needs whole batches: read them with ` +
    "`changes({ from, erasures: 'replicate' })`, without `tables`, `events`, `kinds` or `where`";
  return new MemoirError('OptionInvalid', message, { offset });
}

function undefinedTable(name: unknown, offset: number): MemoirError {
  const owner = SYSTEM_TABLES.find((table) => table.name === name)?.role.owner;
  const problem = `batch ${offset} changes the table ${show(name)}, which the replica does not define`;
  return new MemoirError(
    'DefinitionInvalid',
    owner === 'effects' || owner === 'streamsAsState' ? `${problem}: pass it the same \`${owner}\`` : problem,
    {
      ...(typeof name === 'string' && { table: name }),
      offset,
    },
  );
}

function checkEvent(given: unknown, offset: number, { events }: ReceivingStore): AnyEvent {
  const { type, data, stream, position } = checkObject(given, `an event of batch ${offset}`);
  const definition = events.get(type as string);
  if (definition === undefined)
    throw new MemoirError('EventUnknown', `batch ${offset} has an event of the undefined type ${show(type)}`, {
      offset,
    });
  const isPositionValid =
    typeof stream === 'string' ? isOffset(position) : stream === undefined && position === undefined;
  if (!isPositionValid)
    throw damaged(`batch ${offset} has an event at position ${show(position)} of stream ${show(stream)}`);
  return {
    type: type as string,
    data: checkEventData(type as string, definition, data),
    stream: stream as string | undefined,
    position: position as number | undefined,
  };
}

function checkEventData(type: string, { normalize }: EventDefinition, data: unknown): AnyEvent['data'] {
  try {
    return normalize(data, new TraversalLimits('EventInvalid')) as AnyEvent['data'];
  } catch (error) {
    throw refusal(type, error);
  }
}

function checkSequences(given: unknown, offset: number): Readonly<Record<string, number>> {
  const all = Object.entries(checkObject(given, `the sequences of batch ${offset}`));
  const invalid = all.find(([, last]) => !Number.isSafeInteger(last));
  if (invalid !== undefined)
    throw damaged(`sequence ${invalid[0]} of batch ${offset} must be an integer, got ${show(invalid[1])}`);
  return Object.fromEntries(all) as Readonly<Record<string, number>>;
}

function checkObject(given: unknown, what: string): Readonly<Record<string, unknown>> {
  if (isPlainObject(given)) return given;
  throw new ValueError('Damaged', `${what} must be an object, got ${show(given)}: pass a batch from a store's stream`);
}

function isOffset(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) > 0;
}

function damaged(message: string): MemoirError {
  return new MemoirError('Damaged', message);
}
