import type { Select, SortKey, Value } from '../statement.js';
import type { HeldRows } from './budget.js';
import { compare } from './values.js';

/** The values of a row. For a sort, the first ones are those of the sort keys. */
export type Tuple = readonly Value[];

/** Rows that are collected beyond twice the limit, so that a small limit does not cause many small sorts. */
const SLACK_ROWS = 1024;

/**
 * Sorts rows by the `order by` of a `select`. Rows that tie keep their order. With a limit, it is a top-N sort: it
 * holds about twice `offset + limit` rows, and only the first `offset + limit` of its result are valid.
 *
 * @param presortedKeys the number of leading sort keys that the rows are sorted by already, so that it can stop early
 */
export function sortRows(rows: Iterable<Tuple>, select: Select, presortedKeys: number, memory: HeldRows): Tuple[] {
  const wanted = select.offset + select.limit;
  const compareRows = comparatorOf(select.orderBy);
  const comparePresorted = comparatorOf(select.orderBy.slice(0, presortedKeys));
  const kept: Tuple[] = [];
  // The last of the wanted rows, as of the latest sort. Only a row before it can be wanted.
  let cutoff: Tuple | undefined;
  let previous: Tuple | undefined;
  for (const row of rows) {
    // When the presorted keys change, this row and all later ones come after those that are kept.
    if (kept.length >= wanted && comparePresorted(previous!, row) !== 0) break;
    previous = row;
    if (cutoff !== undefined && compareRows(row, cutoff) >= 0) continue;
    memory.holdRow(row);
    kept.push(row);
    if (kept.length >= 2 * wanted + SLACK_ROWS) {
      kept.sort(compareRows);
      for (const dropped of kept.splice(wanted)) memory.releaseRow(dropped);
      cutoff = kept.at(-1);
    }
  }
  return kept.sort(compareRows);
}

function comparatorOf(keys: readonly SortKey[]): (a: Tuple, b: Tuple) => number {
  return (a, b) => {
    for (let i = 0; i < keys.length; i++) {
      const order = compare(a[i]!, b[i]!);
      if (order === 0) continue;
      const { isDescending, hasNullsFirst } = keys[i]!;
      if (a[i] === null) return hasNullsFirst ? -1 : 1;
      if (b[i] === null) return hasNullsFirst ? 1 : -1;
      return isDescending ? -order : order;
    }
    return 0;
  };
}
