import { recordForgottenStream } from '../../../log/system-catalog/streams.js';
import { show } from '../../../platform/errors.js';
import { toMemoirError } from '../../../codecs/bytes/value-error.js';
import type { Row } from '../../../codecs/definitions/index-definition.js';
import { guardRow } from '../../../codecs/values/row-guards.js';
import { TraversalLimits } from '../../../codecs/values/traversal-limits.js';
import { EVENTS_TABLE, STREAMS_TABLE, systemTableOfChange } from '../../../codecs/schema/table-roles.js';
import type { AnyChange } from '../../../log/batch.js';
import type { OpenTransaction } from '../../../txn/transaction.js';
import { eventsOf } from '../transaction-events.js';
import { rowsOf, streamRow, type EventRow, type StreamRow } from './stream-tables.js';

// These writes bypass the transaction's limits: an event was already counted when it was emitted, and a truncation is
// limited only by the maximum size of a log entry.

/** All events in the positions [from, to] of a stream, written before `streamsAsState` covered it. */
export interface OlderEvents {
  readonly stream: string;
  readonly from: number;
  readonly to: number;
  readonly events: readonly EventRow[];
}

/** Stores the next event of a stream. */
export function addEvent(tx: OpenTransaction, event: EventRow): void {
  const { stream, position } = event;
  if (rowsOf(tx.engine)(STREAMS_TABLE, [stream]) === undefined)
    put(tx, STREAMS_TABLE, { stream, start: 1, floor: position });
  put(tx, EVENTS_TABLE, event);
}

/** Stores older events, unless there would be a gap between them and those of the state. */
export function addOlderEvents(tx: OpenTransaction, { stream, from, to, events }: OlderEvents): void {
  const { start, floor } = presentRow(tx, stream);
  const first = Math.max(from, start);
  if (first >= floor || to < floor - 1) return;
  for (const event of events)
    if (event.position >= first && event.position < floor) put(tx, EVENTS_TABLE, { ...event, stream });
  put(tx, STREAMS_TABLE, { stream, start, floor: first });
}

/** Removes the events before a position. */
export function truncateStream(tx: OpenTransaction, stream: string, before: number): void {
  const { floor } = presentRow(tx, stream);
  const table = tx.engine.tables.get(EVENTS_TABLE)!;
  for (let position = floor; position < before; position++) {
    const row = table.rowByKey([stream, position]);
    if (row === undefined) continue;
    tx.bytes += table.rowSize.of(row);
    tx.engine.remove(table, table.slotOf([stream, position]));
  }
  put(tx, STREAMS_TABLE, { stream, start: before, floor: Math.max(floor, before) });
}

/** Forgets a stream whose events have all been removed. */
export function removeStream(tx: OpenTransaction, stream: string): void {
  const table = tx.engine.tables.get(STREAMS_TABLE)!;
  tx.engine.remove(table, table.slotOf([stream]));
  recordForgottenStream(tx);
}

/** The first stream that changes have truncated, deleted or forgotten. */
export function truncatedStream(changes: readonly AnyChange[]): string | undefined {
  const movesStart = ({ before, after }: AnyChange): boolean => after?.['start'] !== (before?.['start'] ?? 1);
  const found = changes.find((change) => systemTableOfChange(change)?.name === STREAMS_TABLE && movesStart(change));
  return found?.key as string | undefined;
}

function presentRow(tx: OpenTransaction, stream: string): StreamRow {
  return streamRow(rowsOf(tx.engine), stream, eventsOf(tx).emitted.headOf(stream));
}

function put(tx: OpenTransaction, name: string, given: EventRow | StreamRow): void {
  const table = tx.engine.tables.get(name)!;
  let row: Row;
  try {
    row = table.definition.normalize(given, new TraversalLimits('EventInvalid')) as Row;
  } catch (error) {
    throw toMemoirError(error, `an event of the stream ${show(given.stream)}`);
  }
  guardRow(row, tx.guards);
  table.prepare(row);
  table.checkKeyLength(row);
  const key = table.keyOf(row);
  tx.bytes += table.rowSize.of(row);
  tx.engine.put(table, key, table.slotOf(key), row);
}
