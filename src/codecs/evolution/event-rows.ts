import { releaseTooOld } from '../../platform/errors.js';
import type { Row } from '../definitions/index-definition.js';
import { ResolvedDefinition } from '../schema-history/resolved-definition.js';
import { findIdentity, nameOfId, numberedId } from '../schema-history/schema-history.js';
import { DELIVERIES_TABLE, EVENTS_TABLE, systemTable } from '../schema/table-roles.js';
import type { CurrentRowSchema } from './current-schema.js';
import type { ConvertedRow } from './from-ids.js';
import type { EventOrigin } from './migration-steps.js';
import { isUnchanged } from './is-unchanged.js';
import { rowConverter } from './row-converter.js';
import type { SchemaMapping } from './schema-mapping.js';
import { toIds } from './to-ids.js';
import type { UnknownValue } from './unknown-values.js';

interface EventRow extends Row, EventOrigin {
  readonly type: string;
  readonly version: number;
  readonly data: Row;
}

type Convert = (row: EventRow, unknown: readonly UnknownValue[]) => ConvertedRow;

/** True if the events stored in system tables need no conversion for this release. */
export function hasSameEvents(mapping: SchemaMapping): boolean {
  const { written, current, history } = mapping;
  // Versions of memoir without a schema history saved deliveries unconverted, so they can predate the file's schema.
  const mayBeOlder = written.record === undefined && current.releases !== undefined && history.releases.length > 1;
  if (mayBeOlder && written.tables.some((table) => systemTable(table)?.name === DELIVERIES_TABLE)) return false;
  const isSame = (stored: string, i: number): boolean => {
    const now = current.events![i]!;
    return now.name === stored && isUnchanged(mapping.asWritten(written.events![i]!), mapping.asDefined(now));
  };
  const names = written.events?.map(({ name }) => name) ?? [];
  return names.length === (current.events?.length ?? 0) && names.every(isSame);
}

/**
 * Converts the events stored in system tables exactly like the events in batches, so the resulting rows do not depend
 * on which release wrote them. An event of an undefined type is kept, with ids in place of its names.
 */
export function eventRowConverter(mapping: SchemaMapping, table: string): (stored: ConvertedRow) => ConvertedRow {
  const converters = new Map<string, Convert>();
  return (stored) => {
    const row = stored.row as EventRow;
    const key = `${row.version} ${row.type}`;
    if (!converters.has(key)) converters.set(key, converterOf(mapping, row));
    const inData = stored.unknown.map((one) => ({ ...one, path: one.path.slice(1) }));
    try {
      const { row: converted, unknown } = converters.get(key)!(row, inData);
      return { row: converted, unknown: unknown.map((one) => ({ ...one, path: ['data', ...one.path] })) };
    } catch (error) {
      // Keep an unconvertible delivery or timer unchanged. It is parked when it is due.
      if (table !== EVENTS_TABLE) return stored;
      throw error;
    }
  };
}

/** Returns the id of an event type that a release stored in a row without defining it. */
export function idOfKeptType(type: string): string {
  return type === numberedId(nameOfId(type), 1) ? nameOfId(type) : type;
}

/** For an event stored in a row, returns the id of its type and the definition that it was written with. */
export function storedEventOf(mapping: SchemaMapping, { type, version }: Pick<EventRow, 'type' | 'version'>) {
  const defined = mapping.written.events?.find((one) => one.name === type && one.version === version);
  if (defined !== undefined) return { id: mapping.storedId('events', type), writer: mapping.asWritten(defined) };
  const id = idOfKeptType(type);
  const identity = findIdentity(mapping.history.events, id);
  return { id, writer: new ResolvedDefinition({ row: { kind: 'plain' }, version, ids: {}, identity, release: -1 }) };
}

function converterOf(mapping: SchemaMapping, first: EventRow): Convert {
  const { id, writer } = storedEventOf(mapping, first);
  const now = mapping.eventWithId(id);
  if (now === undefined) {
    const type = mapping.spareName('events', id);
    const convert = toIds(writer);
    return (row, unknown) => ({ row: { ...row, type, data: convert(row.data, unknown) }, unknown: [] });
  }
  if (now.version < writer.version) return () => refuseNewer(now, writer.version);
  const convert = rowConverter(mapping, writer, now);
  return (row, inData) => {
    const { row: data, unknown } = convert(row.data, inData, row);
    return { row: { ...row, type: now.name, version: now.version, data }, unknown };
  };
}

function refuseNewer({ name, version }: CurrentRowSchema, stored: number): never {
  const reason = `event ${name}: was written by version ${stored}, which is newer than version ${version}`;
  const message = `this release is older than the data: ${reason}. Deploy a release with the newer \`migrate\` steps`;
  throw releaseTooOld(message, reason, { event: name });
}
