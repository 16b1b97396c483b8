import type { AnyTable, Moment, Row } from '../source.js';
import type { RowTest } from '../where.js';
import type { WorkLimit } from '../work-limit.js';

/** Rows that are read at once. */
export const CHUNK = 1024;

/** The rows to look for, in the order of an index. */
export interface Search {
  readonly index: string;
  readonly reverse: boolean;
  readonly condition: RowTest | undefined;
  readonly limit: number;
  /** The cursor at which the search starts: `next` of the previous answer. */
  readonly after: string | undefined;
}

export interface Found {
  readonly rows: readonly { readonly row: Row; readonly position?: string }[];
  readonly next?: string | undefined;
  readonly searched: number;
}

/** Finds rows in the order of an index, as long as the limit allows. */
export async function findRows(
  moment: Moment,
  table: AnyTable,
  search: Search,
  work: Pick<WorkLimit, 'goOn'>,
): Promise<Found> {
  const { condition, limit } = search;
  const rows: { readonly row: Row }[] = [];
  let { after: next } = search;
  let searched = 0;
  do {
    const start = next;
    const page = readPage(moment, table, { ...search, after: start }, condition === undefined ? limit : CHUNK);
    for (const [i, row] of page.rows.entries()) {
      searched++;
      if (condition !== undefined && !condition(row)) continue;
      if (rows.push({ row }) < limit) continue;
      const isLast = i === page.rows.length - 1;
      const { next: rest } = isLast ? page : readPage(moment, table, { ...search, after: start }, i + 1);
      return { rows, next: rest?.key, searched };
    }
    next = page.next?.key;
  } while (next !== undefined && (await work.goOn()));
  return { rows, next, searched };
}

export function readPage(
  { lineage, offset }: Moment,
  table: AnyTable,
  { index, reverse, after }: Pick<Search, 'index' | 'reverse' | 'after'>,
  limit: number,
): ReturnType<AnyTable['page']> {
  // Reuse the cursor's key at any offset, so that the user stays on the same page when moving through time.
  return table.page(index, { limit, reverse, ...(after !== undefined && { after: { lineage, offset, key: after } }) });
}
