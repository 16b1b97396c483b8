import type { Row } from '../../../codecs/definitions/index-definition.js';
import { compareParts, type KeyPart } from '../../../codecs/keys/key.js';
import type { ChunkedArray } from '../chunked-array.js';

/** The refs of entries, by index. */
export interface RefList {
  readonly length: number;
  refAt(i: number): number;
}

/** Fewer entries are sorted fast enough by the prefixes of their keys. */
const ENTRIES_MIN = 4096;

/** Sorting by values is abandoned if a field has more distinct values than an eighth of the entries. */
const VALUES_SHARE = 8;

/**
 * Sorts entries whose refs are slots of rows, if that is possible without reading their keys often: they are in order,
 * or their rows are in the order of their primary keys, as those of a snapshot, and the fields have few values.
 *
 * @param orderedSlots the slots below this one are known to be in the order of their primary keys
 * @param fields the fields of the index, of which there are `width`, then those of the primary key
 * @returns the indexes of the entries in order; undefined if another way is faster
 */
export function orderByValues(
  entries: RefList,
  rows: ChunkedArray<Row>,
  orderedSlots: number,
  fields: readonly string[],
  width: number,
): Int32Array | undefined {
  if (entries.length < ENTRIES_MIN) return undefined;
  const sorted = indexesOf(entries.length);
  const isByPrimaryKey = areRefsAscending(entries, orderedSlots);
  const isPrimary = width === fields.length;
  if ((isPrimary && isByPrimaryKey) || areAscending(entries, rows, fields)) return sorted;
  if (!isByPrimaryKey && !areAscending(entries, rows, fields.slice(width))) return undefined;
  let order: Int32Array | undefined = sorted;
  // Sort by the last field first, as in an LSD radix sort. Each pass is stable.
  for (let i = width - 1; i >= 0 && order !== undefined; i--) order = sortedBy(fields[i]!, order, entries, rows);
  return order;
}

function indexesOf(length: number): Int32Array {
  const indexes = new Int32Array(length);
  for (let i = 0; i < length; i++) indexes[i] = i;
  return indexes;
}

function areRefsAscending(entries: RefList, end: number): boolean {
  if (entries.refAt(entries.length - 1) >= end) return false;
  for (let i = 1; i < entries.length; i++) if (entries.refAt(i) < entries.refAt(i - 1)) return false;
  return true;
}

function areAscending(entries: RefList, rows: ChunkedArray<Row>, fields: readonly string[]): boolean {
  let before = rows.at(entries.refAt(0))!;
  for (let i = 1; i < entries.length; i++) {
    const row = rows.at(entries.refAt(i))!;
    if (!isBefore(before, row, fields)) return false;
    before = row;
  }
  return true;
}

function isBefore(a: Row, b: Row, fields: readonly string[]): boolean {
  for (let i = 0; i < fields.length; i++) {
    const order = compareParts(a[fields[i]!] as KeyPart, b[fields[i]!] as KeyPart);
    if (order !== 0) return order < 0;
  }
  return false;
}

/** Sorts entries by a field, and keeps the order of those with equal values. Undefined if there are many values. */
function sortedBy(field: string, order: Int32Array, entries: RefList, rows: ChunkedArray<Row>): Int32Array | undefined {
  const values = new Map<KeyPart, number>();
  const valueOf = new Int32Array(order.length);
  if (!numberValues(field, entries, rows, values, valueOf)) return undefined;
  const next = countsOf(valueOf, values.size);
  let start = 0;
  for (const [, value] of [...values].sort(([a], [b]) => compareParts(a, b))) {
    const count = next[value]!;
    next[value] = start;
    start += count;
  }
  return distributed(order, valueOf, next);
}

// Each loop has its own function: V8 optimises a long loop as it runs, and would deoptimise at any code after it.

function countsOf(valueOf: Int32Array, values: number): Int32Array {
  const counts = new Int32Array(values);
  for (let i = 0; i < valueOf.length; i++) counts[valueOf[i]!]!++;
  return counts;
}

/** The placement pass of a counting sort. @param next for each value, the output position of its next entry */
function distributed(order: Int32Array, valueOf: Int32Array, next: Int32Array): Int32Array {
  const result = new Int32Array(order.length);
  for (let i = 0; i < order.length; i++) result[next[valueOf[order[i]!]!]!++] = order[i]!;
  return result;
}

/** Gives each value of a field a number, and records that of each entry. Returns false if there are too many. */
function numberValues(
  field: string,
  entries: RefList,
  rows: ChunkedArray<Row>,
  values: Map<KeyPart, number>,
  valueOf: Int32Array,
): boolean {
  for (let i = 0; i < valueOf.length; i++) {
    const value = rows.at(entries.refAt(i))![field] as KeyPart;
    let number = values.get(value);
    if (number === undefined) {
      number = values.size;
      if (number * VALUES_SHARE > valueOf.length) return false;
      values.set(value, number);
    }
    valueOf[i] = number;
  }
  return true;
}
