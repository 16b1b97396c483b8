import { Buffer } from 'node:buffer';

import { binarySearch, compareKeys, decodeKey, encodeKey, type Key, type KeyPart } from '../../../core/facade.js';
import { cutText } from '../shown.js';
import type { AnyTable, Moment, Row } from '../source.js';
import type { WorkLimit } from '../work-limit.js';
import { CHUNK, readPage, type Found, type Search } from './row-search.js';

/** Strings are sorted by a prefix of this many characters, since a position must fit into a URL. */
const TEXT_LENGTH = 1000;

export interface SortedSearch extends Search {
  /** The field to sort by. */
  readonly sort: string;
  /** Only rows beyond this position, which is that of the last row of the page before. */
  readonly beyond: string | undefined;
}

interface Candidate {
  readonly row: Row;
  readonly at: Key;
}

/**
 * The first rows when sorted by a field without an index, among those that could be read in time. The page merges them
 * with those of the following answers, by their positions.
 */
export async function sortedRows(
  moment: Moment,
  table: AnyTable,
  search: SortedSearch,
  work: Pick<WorkLimit, 'goOn'>,
): Promise<Found> {
  const { sort, beyond, condition, limit, reverse } = search;
  const order = (a: Key, b: Key): number => (reverse ? compareKeys(b, a) : compareKeys(a, b));
  const start = beyond === undefined ? undefined : decodeKey(new Uint8Array(Buffer.from(beyond, 'hex')));
  const keyFields = table.explain('primaryKey').order;
  const first: Candidate[] = [];
  let { after: next } = search;
  let searched = 0;
  do {
    const page = readPage(moment, table, { index: 'primaryKey', reverse: false, after: next }, CHUNK);
    for (const row of page.rows) {
      searched++;
      if (condition !== undefined && !condition(row)) continue;
      const at: Key = [sortable(row[sort]), ...keyFields.map((field) => row[field] as KeyPart)];
      if (start === undefined || order(start, at) < 0) insert(first, { row, at }, limit, order);
    }
    next = page.next?.key;
  } while (next !== undefined && (await work.goOn()));
  return {
    rows: first.map(({ row, at }) => ({ row, position: Buffer.from(encodeKey(at)).toString('hex') })),
    next,
    searched,
  };
}

/** Adds a row at its place, and drops the last one if there are too many. */
function insert(first: Candidate[], added: Candidate, limit: number, order: (a: Key, b: Key) => number): void {
  if (first.length === limit && order(added.at, first.at(-1)!.at) > 0) return;
  const place = binarySearch(0, first.length, (i) => order(first[i]!.at, added.at) >= 0);
  first.splice(place, 0, added);
  if (first.length > limit) first.pop();
}

/** Converts a value to a sort key. Values that keys cannot hold become null, and so sort first. */
function sortable(value: unknown): KeyPart {
  if (typeof value === 'string') return cutText(value, TEXT_LENGTH).toWellFormed();
  if (typeof value === 'number') return Number.isNaN(value) ? null : value;
  if (typeof value === 'boolean' || typeof value === 'bigint') return value;
  return value instanceof Date && !Number.isNaN(value.getTime()) ? value : null;
}
