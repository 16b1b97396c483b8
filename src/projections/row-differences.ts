import { equalPlain } from '../codecs/values/equality.js';
import { isPlainObject } from '../codecs/values/plain-data.js';
import type { Row } from '../codecs/definitions/index-definition.js';
import type { TableState } from '../engine/tables/table-state.js';
import { UntypedTableReader } from '../engine/views/table-reader.js';
import { HEAD_SCOPE } from './building/table-replacement.js';

/** The tolerance for floating-point sums, whose terms are added in different orders from the log and from rows. */
const RELATIVE_ERROR_MAX = 1e-9;

/** A row that the store and a new fold disagree on. */
export interface Difference {
  readonly table: TableState;
  readonly stored: Row | undefined;
  readonly folded: Row | undefined;
}

/** Compares a table of the store at a version with a newly folded one. Yields undefined for each equal row. */
export function* differences(table: TableState, version: number, again: TableState): Generator<Difference | undefined> {
  for (const stored of rowsAt(table, version)) {
    const folded = again.rowByKey(table.keyOf(stored));
    yield equalPlain(stored, folded) ? undefined : { table, stored, folded };
  }
  for (const folded of rowsAt(again, Infinity))
    yield table.rowByKey(table.keyOf(folded), version) === undefined ? { table, stored: undefined, folded } : undefined;
}

export function rowsAt(table: TableState, version: number): Iterable<Row> {
  return new UntypedTableReader(table, { ...HEAD_SCOPE, version, snapshotVersion: () => version }).scan();
}

/** The first difference that is more than a rounding error. */
export function firstSignificant(all: Iterable<Difference | undefined>): Difference | undefined {
  for (const one of all) if (one !== undefined && !isClose(one.stored, one.folded)) return one;
  return undefined;
}

/** True if two values are equal except for rounding errors. */
export function isClose(a: unknown, b: unknown): boolean {
  if (equalPlain(a, b)) return true;
  if (typeof a === 'number' && typeof b === 'number') {
    if (Number.isSafeInteger(a) && Number.isSafeInteger(b)) return a === b;
    return Math.abs(a - b) <= RELATIVE_ERROR_MAX * Math.max(1, Math.min(Math.abs(a), Math.abs(b)));
  }
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((item, i) => isClose(item, b[i]));
  return isPlainObject(a) && isPlainObject(b) && Object.keys({ ...a, ...b }).every((name) => isClose(a[name], b[name]));
}

export function howItDiffers(stored: Difference['stored'], folded: Difference['folded']): string {
  if (stored === undefined) return 'is missing';
  if (folded === undefined) return 'should not exist';
  const fields = Object.keys({ ...stored, ...folded }).filter((name) => !isClose(stored[name], folded[name]));
  return `differs in ${fields.join(', ')}`;
}
