import { cloneData } from '../../codecs/values/plain-data.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { Row } from '../../codecs/definitions/index-definition.js';
import type { Key } from '../../codecs/keys/key.js';
import type { TableReference } from './references.js';

/** A row, with its primary key, and the key that it refers to. */
export interface BrokenReference {
  readonly reference: TableReference;
  readonly row: Row;
  readonly key: Key;
  readonly referenced: Key;
}

/** The error for a row that refers to a row that does not exist. */
export function missingRowError(broken: BrokenReference): MemoirError {
  const { reference, key, referenced } = broken;
  const { table, target, name } = reference;
  return violation(
    broken,
    `${table} ${textOf(key)} refers to ${target} ${textOf(referenced)}, which does not exist (reference ${name}): ` +
      'insert that row first, or refer to another one',
  );
}

/** The error for the deletion of a row that another row refers to. */
export function stillReferencedError(broken: BrokenReference): MemoirError {
  const { reference, key, referenced } = broken;
  const { table, target, name } = reference;
  return violation(
    broken,
    `${target} ${textOf(referenced)} cannot be deleted, because ${table} ${textOf(key)} refers to it (reference ` +
      `${name}): delete or change that row first`,
  );
}

function violation({ reference, row, key, referenced }: BrokenReference, message: string): MemoirError {
  const { table, target, fields } = reference;
  return new MemoirError('RowInvalid', message, {
    reason: 'ReferenceViolation',
    table,
    key,
    row: cloneData(row),
    referenced: { table: target, key: referenced },
    path: fields.join(','),
  });
}

function textOf(key: Key): string {
  return key.map(show).join(', ');
}
