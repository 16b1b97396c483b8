import { equalPlain } from '../codecs/values/equality.js';
import { isPlainObject } from '../codecs/values/plain-data.js';
import type { Row } from '../codecs/definitions/index-definition.js';
import type { TableState } from '../engine/tables/table-state.js';
import { isSumOfParts, totalOf } from '../engine/views/exact-sum.js';
import { UntypedTableReader } from '../engine/views/table-reader.js';
import { show } from '../platform/errors.js';
import { HEAD_SCOPE } from './building/table-replacement.js';

/** The tolerance for floating-point sums, whose terms are added in different orders from the log and from rows. */
const RELATIVE_ERROR_MAX = 1e-9;

/** A row that the store and a new fold disagree on. */
export interface Difference {
  readonly table: TableState;
  readonly stored: Row | undefined;
  readonly folded: Row | undefined;
}

/** Compares stored rows with a newly folded table. Yields undefined for each equal row. */
export function* differences(rows: Iterable<Row>, table: TableState): Generator<Difference | undefined> {
  const isStored = new Uint8Array(table.rows.length);
  let missing = table.rowCountAt(Infinity);
  for (const stored of rows) {
    const slot = table.slotOf(table.keyOf(stored));
    const folded = slot < 0 ? undefined : table.rows.at(slot);
    if (folded !== undefined) {
      isStored[slot] = 1;
      missing--;
    }
    yield equalPlain(stored, folded) ? undefined : { table, stored, folded };
  }
  if (missing === 0) return;
  for (const folded of rowsAt(table, Infinity))
    yield isStored[table.slotOf(table.keyOf(folded))] === 1 ? undefined : { table, stored: undefined, folded };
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
  // The exact sums of `groupBy` can hold one value in different parts.
  if (isSumOfParts(a)) return isClose(totalOf(a), b);
  if (isSumOfParts(b)) return isClose(a, totalOf(b));
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((item, i) => isClose(item, b[i]));
  return isPlainObject(a) && isPlainObject(b) && Object.keys({ ...a, ...b }).every((name) => isClose(a[name], b[name]));
}

export function howItDiffers(stored: Difference['stored'], folded: Difference['folded']): string {
  if (stored === undefined) return 'is missing';
  if (folded === undefined) return 'should not exist';
  return `differs in ${differingFields(stored, folded).join(', ')}`;
}

export function differenceText({ table, stored, folded }: Difference): string {
  const key = table.keyOf((stored ?? folded)!);
  return `${table.name} ${key.map(show).join(', ')} ${howItDiffers(stored, folded)}`;
}

export function differenceWithValues(difference: Difference): string {
  const { stored, folded } = difference;
  if (stored === undefined || folded === undefined) return differenceText(difference);
  const values = differingFields(stored, folded).map(
    (field) => `stored ${show(stored[field])}, folded ${show(folded[field])}`,
  );
  return `${differenceText(difference)}: ${values.join('; ')}`;
}

function differingFields(stored: Row, folded: Row): readonly string[] {
  return Object.keys({ ...stored, ...folded }).filter((name) => !isClose(stored[name], folded[name]));
}
