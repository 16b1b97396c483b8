import { MemoirError, showOutline, type ErrorFields } from '../../platform/errors.js';
import { ValueError } from '../bytes/value-error.js';
import type { Row } from '../definitions/index-definition.js';
import type { Key } from '../keys/key.js';
import type { ResolvedDefinition } from '../schema-history/resolved-definition.js';
import type { CurrentRowSchema, CurrentTableSchema } from './current-schema.js';
import { fromIds, valueOf, type ConvertedRow } from './from-ids.js';
import { narrowsNumbers } from './incompatibilities.js';
import { migrator } from './migrator.js';
import type { EventOrigin } from './migration-steps.js';
import type { SchemaMapping } from './schema-mapping.js';
import { toIds } from './to-ids.js';
import type { UnknownValue } from './unknown-values.js';

/** Converts a stored row, or the data of an event, to the current definition. @throws `SchemaIncompatible` */
export type ConvertRow = (row: Row, unknown: readonly UnknownValue[], origin?: EventOrigin) => ConvertedRow;

/** @param writer the stored definition, whose version must not exceed that of `now` */
export function rowConverter(mapping: SchemaMapping, writer: ResolvedDefinition, now: CurrentRowSchema): ConvertRow {
  const reader = mapping.asDefined(now);
  if (writer.version < now.version) return migrator(mapping, writer, now);
  const first = toIds(writer);
  const isNarrowing = narrowsNumbers({ writer, reader });
  const second = fromIds(reader, { writtenBy: writer.usedBy, isNarrowing });
  return (row, unknown) => {
    try {
      return second(first(row, unknown));
    } catch (error) {
      if (!(error instanceof ValueError)) throw error;
      const key = keyOf(first(row, unknown), reader, now);
      throw mismatchError(error, now.name, key, { isOlder: writer.release >= reader.release, isNarrowing });
    }
  };
}

/** Returns the primary key. @param row a row keyed by field ids @returns undefined for the data of an event */
function keyOf(row: Row, reader: ResolvedDefinition, { primaryKey }: Partial<CurrentTableSchema>): Key | undefined {
  return primaryKey?.map((name) => valueOf(row, reader.idsAt(reader.root.fields.get(name)!))) as Key | undefined;
}

/** The extra write is needed because a snapshot includes its last batch, with the old rows that the batch replaced. */
const CORRECT_ROW =
  'To open the log anyway, use the release that wrote the row: correct or delete it if you have not yet, commit one ' +
  'more write, and call `saveSnapshot()`. Erasures, and reads that reach the old value, will still fail';

const CHANGE_DEFINITIONS =
  'If the field was renamed, give its `aliases` in the option `fields`. Otherwise change the definitions, give ' +
  'the field a default in the option `fields`, or use `migrate`';

const ALLOW_FRACTIONS =
  'An older release allowed any number where this one has a safe integer, and memoir never rounds. Allow any number ' +
  'again, or convert such values in a `migrate` step';

function mismatchError(
  { path, message }: ValueError,
  name: string,
  key: Key | undefined,
  { isOlder, isNarrowing }: Readonly<Record<'isOlder' | 'isNarrowing', boolean>>,
): MemoirError {
  const isTable = key !== undefined;
  const reason = `${isTable ? '' : 'event '}${name}: ${path.join('.')} ${message}`;
  const problem = isOlder
    ? `this release is older than the data, and cannot read one of their ${isTable ? 'rows' : 'events'}`
    : `a stored ${isTable ? 'row' : 'event'} cannot be read under these definitions`;
  const ofNewer = isNarrowing ? ALLOW_FRACTIONS : CHANGE_DEFINITIONS;
  const advice = isOlder ? 'Deploy the newer release again, or let this one allow the value' : ofNewer;
  const row = isTable ? `, in the row ${key.map(showOutline).join(', ')}` : '';
  // A fraction is refused in the retained past, too, so correcting its row does not help.
  const rest = isTable && !isNarrowing ? `${row}. ${advice}. ${CORRECT_ROW}` : `${row}. ${advice}`;
  return new MemoirError('SchemaIncompatible', `${problem}: ${reason}${rest}`, {
    reasons: [reason],
    path: path.join('.'),
    ...(isTable ? { table: name, key } : { event: name }),
    ...(isOlder && { reason: 'ReleaseTooOld' }),
    ...(isNarrowing && { reason: 'CodecChanged' }),
  });
}

/** The error for a stored row with a value that its table does not allow. */
export type RowMismatch = MemoirError & Required<Pick<ErrorFields, 'table' | 'key' | 'path' | 'reasons'>>;

export function isRowMismatch(error: unknown): error is RowMismatch {
  if (!(error instanceof MemoirError)) return false;
  const { code, key, path, reasons } = error;
  return code === 'SchemaIncompatible' && key !== undefined && path !== undefined && reasons !== undefined;
}
