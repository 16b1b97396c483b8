import type { Row } from '../../codecs/definitions/index-definition.js';
import { prefixInterval } from '../../codecs/keys/key-range.js';
import type { Key } from '../../codecs/keys/key.js';
import { cloneData } from '../../codecs/values/plain-data.js';
import type { Engine } from '../../engine/tables/engine.js';
import type { TableState } from '../../engine/tables/table-state.js';
import { tupleOf, type AnyChange } from '../../log/batch.js';
import { MemoirError, show } from '../../platform/errors.js';
import type { WriteContext } from '../../txn/writes/write-context.js';
import {
  firstReferrer,
  isSameReference,
  missingKey,
  referencedKey,
  type References,
  type TableReference,
} from './references.js';

type Tables = Engine['tables'];

/** A row, with its primary key, and the key that it refers to. */
interface BrokenReference {
  readonly reference: TableReference;
  readonly row: Row;
  readonly key: Key;
  readonly referenced: Key;
}

/** Checks the references of a row that a statement has written. @throws `RowInvalid` */
export function checkWrittenRow(
  { engine: { tables }, readSet }: Pick<WriteContext, 'engine' | 'readSet'>,
  references: References,
  table: TableState,
  before: Row | undefined,
  row: Row,
): void {
  for (const reference of references.from(table.name)) {
    if (readSet !== undefined && (before === undefined || !isSameReference(reference, before, row))) {
      const key = referencedKey(reference, row);
      if (key !== undefined) readSet.add(tables.get(reference.target)!.primary, prefixInterval(key));
    }
    if (reference.deferrable) continue;
    const error = brokenBy(tables, reference, before, row);
    if (error !== undefined) throw error;
  }
}

/** The error if a row that a statement or transaction has deleted is still referred to. */
export function referrerError(tables: Tables, reference: TableReference, key: Key): MemoirError | undefined {
  const row = firstReferrer(tables, reference, key);
  if (row === undefined) return undefined;
  const referrer = tables.get(reference.table)!.keyOf(row);
  return stillReferencedError({ reference, row, key: referrer, referenced: key });
}

/** Checks the references that were not checked at each statement, by the net changes of a transaction. */
export function deferredError(
  { engine, constraintChecks }: Pick<WriteContext, 'engine' | 'constraintChecks'>,
  references: References,
  changes: readonly AnyChange[],
): MemoirError | undefined {
  const { tables } = engine;
  const isForAll = constraintChecks === 'end';
  if (!isForAll && !references.hasDeferrable) return undefined;
  for (const { table, key, before, after } of changes) {
    for (const reference of after === undefined ? references.to(table) : references.from(table)) {
      if (!isForAll && !reference.deferrable) continue;
      const error =
        after === undefined
          ? referrerError(tables, reference, tupleOf(key))
          : brokenBy(tables, reference, before, after);
      if (error !== undefined) return error;
    }
  }
  return undefined;
}

/** The error if `row` references a missing row. Skips an unchanged reference, which may predate the constraint. */
function brokenBy(
  tables: Tables,
  reference: TableReference,
  before: Row | undefined,
  row: Row,
): MemoirError | undefined {
  if (before !== undefined && isSameReference(reference, before, row)) return undefined;
  const referenced = missingKey(tables, reference, row);
  if (referenced === undefined) return undefined;
  return missingRowError({ reference, row, key: tables.get(reference.table)!.keyOf(row), referenced });
}

/** The error for a row that refers to a row that does not exist. */
function missingRowError(broken: BrokenReference): MemoirError {
  const { reference, key, referenced } = broken;
  const { table, target, name } = reference;
  return violation(
    broken,
    `${table} ${textOf(key)} refers to ${target} ${textOf(referenced)}, which does not exist (reference ${name}): ` +
      'insert that row first, or refer to another one',
  );
}

/** The error for the deletion of a row that another row refers to. */
function stillReferencedError(broken: BrokenReference): MemoirError {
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
