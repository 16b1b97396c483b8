import { MemoirError } from '../../platform/errors.js';
import { ValueError } from '../bytes/value-error.js';
import type { Row } from '../definitions/index-definition.js';
import type { PlacedDefinition } from '../schema-history/placed-definition.js';
import type { CurrentRowSchema } from './current-schema.js';
import { fromIds, type ConvertedRow } from './from-ids.js';
import { migrator } from './migrator.js';
import type { EventOrigin } from './migration-steps.js';
import type { SchemaMapping } from './schema-mapping.js';
import { toIds } from './to-ids.js';
import type { UnknownValue } from './unknown-values.js';

/** Converts a stored row, or the data of an event, to the current definition. @throws `SchemaIncompatible` */
export type ConvertRow = (row: Row, unknown: readonly UnknownValue[], origin?: EventOrigin) => ConvertedRow;

/** @param writer its version is at most that of `now` */
export function rowConverter(mapping: SchemaMapping, writer: PlacedDefinition, now: CurrentRowSchema): ConvertRow {
  const reader = mapping.asDefined(now);
  if (writer.version < now.version) return migrator(mapping, writer, now);
  const first = toIds(writer);
  const second = fromIds(reader);
  return (row, unknown) => {
    try {
      return second(first(row, unknown));
    } catch (error) {
      throw error instanceof ValueError ? misfitError(error, now, writer.release >= reader.release) : error;
    }
  };
}

function misfitError({ path, message }: ValueError, now: CurrentRowSchema, isOlder: boolean): MemoirError {
  const isTable = 'primaryKey' in now;
  const reason = `${isTable ? '' : 'event '}${now.name}: ${path.join('.')} ${message}`;
  const problem = isOlder
    ? `this release is older than the data, and cannot read one of their ${isTable ? 'rows' : 'events'}`
    : `a stored ${isTable ? 'row' : 'event'} cannot be read under these definitions`;
  const advice = isOlder
    ? 'Deploy the newer release again, or let this one allow the value'
    : 'Change them, give the field a default in the option `fields`, or use `migrate`';
  return new MemoirError('SchemaIncompatible', `${problem}: ${reason}. ${advice}`, {
    reasons: [reason],
    path: path.join('.'),
    ...(isTable ? { table: now.name } : { event: now.name }),
    ...(isOlder && { reason: 'ReleaseTooOld' }),
  });
}
