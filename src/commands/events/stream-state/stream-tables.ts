import * as t from 'io-ts';

import { invalidDefinition as invalid, MemoirError, show } from '../../../platform/errors.js';
import type { Row } from '../../../codecs/definitions/index-definition.js';
import { definitionOf, plainTable, type TableDefinition } from '../../../codecs/definitions/table.js';
import type { Key } from '../../../codecs/keys/key.js';
import { EVENTS_TABLE, STREAMS_TABLE } from '../../../codecs/schema/table-roles.js';
import type { Log } from '../../../log/log.js';
import { lineageChangedError } from '../../../log/position.js';
import type { Retention } from '../../../engine/history/retention.js';
import type { Engine } from '../../../engine/tables/engine.js';

// The tables are in the store like any others, so that snapshots, replicas and the state hash have them. Only the store
// writes them.

/** There is a row for each stream that has had events in `EVENTS_TABLE`, or was truncated. */
const StreamRow = t.strict({
  stream: t.string,
  /** The first position that was not truncated. */
  start: t.number,
  /** The state has all events from this position on. Above `start` if the stream predates `streamsAsState`. */
  floor: t.number,
});

const EventRow = t.strict({
  stream: t.string,
  position: t.number,
  offset: t.number,
  at: t.number,
  id: t.union([t.string, t.undefined]),
  meta: t.UnknownRecord,
  type: t.string,
  /** The version of the event type that the data fit. */
  version: t.number,
  data: t.UnknownRecord,
});

export type StreamRow = t.TypeOf<typeof StreamRow>;
export type EventRow = t.TypeOf<typeof EventRow>;

/** Reads a row in the state that a transaction or a store sees. */
export type ReadRow = (table: string, key: Key) => Row | undefined;

/** Reads the newest rows of an engine. */
export function rowsOf(engine: Engine): ReadRow {
  return (name, key) => engine.tables.get(name)!.rowByKey(key);
}

/**
 * Reads the rows at the head of a log. A read throws `LineageChanged` once the log has another lineage.
 *
 * @param versionMin the version of a pending batch, which is read until the head has reached it
 */
export function visibleRows(
  parts: { readonly engine: Engine; readonly log: Log; readonly retention: Retention },
  versionMin = 0,
): ReadRow {
  const { engine, log, retention } = parts;
  const { lineage } = log;
  return (name, key) => {
    if (log.lineage !== lineage) throw lineageChangedError(log, lineage);
    return engine.tables.get(name)!.rowByKey(key, Math.max(versionMin, retention.versions.at(log.head)));
  };
}

/** A stream's row in the state. @param head its last position before the running transaction */
export function streamRow(read: ReadRow, stream: string, head: number): StreamRow {
  return (read(STREAMS_TABLE, [stream]) as StreamRow | undefined) ?? { stream, start: 1, floor: head + 1 };
}

/** Checks the option `streamsAsState`, and returns its prefixes; undefined if it is off. @throws `DefinitionInvalid` */
export function streamPrefixesOf(given: unknown, hasEvents: boolean): readonly string[] | undefined {
  if (given === undefined || given === false) return undefined;
  const prefixes: unknown = given === true ? [''] : given;
  if (!Array.isArray(prefixes) || !prefixes.every((one) => typeof one === 'string' && one.isWellFormed()))
    throw invalid('streamsAsState', `must be true, or a list of prefixes of stream names, got ${show(given)}`);
  if (!hasEvents) throw invalid('streamsAsState', 'needs event types: pass `events`');
  return [...(prefixes as readonly string[])];
}

/** Compiled when the first store needs them. */
let own: ReadonlyMap<string, TableDefinition> | undefined;

/** Adds the tables to those of a store. @throws `DefinitionInvalid` */
export function withStreamTables(
  definitions: ReadonlyMap<string, TableDefinition>,
): ReadonlyMap<string, TableDefinition> {
  const taken = [EVENTS_TABLE, STREAMS_TABLE].find((name) => definitions.has(name));
  if (taken !== undefined)
    throw invalid(`tables.${taken}`, 'a store with `streamsAsState` has a table of this name. Choose another');
  own ??= new Map([
    [EVENTS_TABLE, definitionOf(EVENTS_TABLE, plainTable(EventRow, { primaryKey: ['stream', 'position'] }))],
    [STREAMS_TABLE, definitionOf(STREAMS_TABLE, plainTable(StreamRow, { primaryKey: 'stream' }))],
  ]);
  return new Map([...definitions, ...own]);
}

/** The error for opening data that were written with `streamsAsState` without that option. */
export function optionMissingError(prefixes: readonly string[]): MemoirError {
  const option = `streamsAsState: ${prefixes.includes('') ? 'true' : JSON.stringify(prefixes)}`;
  const reason = 'the events of streams are part of the state, and this store would not keep them';
  return new MemoirError('SchemaIncompatible', `${reason}: pass { ${option} }`, { reasons: [reason] });
}
