import { sharedWeakMap } from '../platform/runtime/copies.js';
import { runStepsNow, type Steps } from '../platform/async/steps.js';
import { freezePlain } from '../codecs/values/plain-data.js';
import { plainToJson } from '../codecs/values/plain-json.js';
import type { Selection } from './checked-query.js';
import { explain } from './engine/explain.js';
import { Run } from './engine/run.js';
import { compileResults, compileRows } from './engine/selection.js';
import { cursorAfter, readCursor } from './language/cursor.js';
import { invalidQuery } from './language/errors.js';
import { liveMembers } from './incremental/live-maintainer.js';
import { resultObserver } from './incremental/observers.js';
import type { QueryData } from './query-data.js';

/** One page of the result of a query. The last page has no `next`. */
export interface QueryPage<A> {
  readonly rows: A;
  /** The cursor of the next page. Pass it to `page`, or as the option `after` of a query with the same order. */
  readonly next?: string;
}

/** A query: call it with a view or a transaction `V` to get its result. It can also be serialized as JSON. */
export interface Query<A = unknown, V = object> {
  /** Runs the query. @throws `FilterRefused` in a strict store that lacks an index for it */
  (view: V): A;
  /** The query as plain data, which `parse` turns into a query again. `JSON.stringify(query)` serializes this data. */
  readonly data: QueryData;
  /** A cache key: it is equal for queries with equal `data`, whatever the order of their properties. */
  readonly key: string;
  toJSON(): QueryData;
  /** Returns the query plan as text, including any indexes that are missing. It reads no rows. */
  explain(view: V): string;
  /**
   * Returns up to `limit` rows, and the cursor of the next page.
   * @param after the `next` of the previous page; omit it for the first page
   * @throws `TokenInvalid` for an invalid cursor; `OptionInvalid` unless the query has a `limit` of at least 1
   */
  page(view: V, after?: string): QueryPage<A>;
}

const selections = sharedWeakMap<object, Selection>('selections');

/** The checked form of a query; undefined for any other function. */
export function selectionOf(query: object): Selection | undefined {
  return selections.get(query);
}

/** The members of a query or a template that show it as data. */
export function dataMembers(checked: unknown): Pick<Query, 'data' | 'key' | 'toJSON'> {
  const data = JSON.parse(JSON.stringify(checked)) as QueryData;
  freezePlain(data);
  return { data, key: plainToJson(data), toJSON: () => data };
}

/**
 * Makes a query of a checked form, for example of one that you have changed. It is not checked again.
 *
 * @param data what the query shows as its `data`
 */
export function createQuery(selection: Selection, data: unknown): Query {
  const read = compileQuery(selection);
  const query = (view: object): unknown => runStepsNow(read(new Run(view))).rows;
  function page(view: object, after?: string): QueryPage<unknown> {
    if (!hasPages(selection)) throw invalidQuery(`${selection.table}.limit`, 'pages need a limit from 1');
    const start = after === undefined ? selection.after : readCursor(selection.order, after);
    return runStepsNow(read(new Run(view), true, start));
  }
  selections.set(query, selection);
  return Object.assign(query, dataMembers(data), liveMembers({ selection, observe: resultObserver }), {
    page,
    explain: (view: object) => explain(view, selection).join('\n'),
  });
}

function hasPages({ one, limit }: Selection): boolean {
  return !one && limit > 0 && limit < Infinity;
}

/**
 * Compiles a query to steps, which pause if the meter of their run says so. With `isPage`, they return the cursor of
 * the next page too, if the query has pages.
 */
export function compileQuery(
  selection: Selection,
): (run: Run, isPage?: boolean, start?: Selection['after']) => Steps<QueryPage<unknown>> {
  const { order, limit, one } = selection;
  const find = compileRows(selection);
  const resultsOf = compileResults(selection);
  return function* (run, isPage = false, start = selection.after) {
    // One more row tells whether there is a next page.
    const found = yield* find(run, [], start, isPage && hasPages(selection) ? limit + 1 : limit);
    const hasMore = found.length > limit;
    const rows = yield* resultsOf(hasMore ? found.slice(0, limit) : found, run);
    return hasMore ? { rows, next: cursorAfter(order, found[limit - 1]) } : { rows: one ? rows[0] : rows };
  };
}
