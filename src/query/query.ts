import { sharedWeakMap } from '../platform/runtime/copies.js';
import { runStepsNow, type Steps } from '../platform/async/steps.js';
import type { Row } from '../codecs/definitions/index-definition.js';
import { freezePlain } from '../codecs/values/plain-data.js';
import { plainToJson } from '../codecs/values/plain-json.js';
import type { Selection } from './checked-query.js';
import { explain } from './engine/explain.js';
import { retried } from './engine/pausing.js';
import { Run } from './engine/run.js';
import { compileResults, compileRows } from './engine/selection.js';
import { compileSortKey } from './engine/sort-key.js';
import { cursorAfter, readCursor, turned } from './language/cursor.js';
import { invalidQuery } from './language/errors.js';
import { liveMembers } from './incremental/live-maintainer.js';
import { resultObserver } from './incremental/observers.js';
import type { QueryData } from './query-data.js';

/** One page of the result of a query. The first page has no `previous`, and the last no `next`. */
export interface QueryPage<A> {
  readonly rows: A;
  /** The cursor of the next page. Pass it to `page`, or as the option `after` of a query with the same order. */
  readonly next?: string;
  /** The cursor of the previous page. Pass it to `page`, or as the option `before`. */
  readonly previous?: string;
}

declare const servedType: unique symbol;

/** The result `A` of a query under access rules: `Served`, if the query's type has that. */
export type ServedResult<A, Served> = unknown extends Served ? A : Served;

/**
 * A query: call it with a view or a transaction `V` to get its result. It can also be serialized as JSON.
 *
 * @typeParam Served the result for a client and for `readAs`, where a reference to a hidden row is null
 */
export interface Query<A = unknown, V = object, Served = unknown> {
  /** For type inference only; absent at run time. */
  readonly [servedType]?: readonly [Served];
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
   * Returns up to `limit` rows, and the cursors of the next and the previous page.
   * @param cursor the `next` or `previous` of a page; it replaces the query's `after`, `before` and `offset`
   * @throws `TokenInvalid` for an invalid cursor; `OptionInvalid` unless the query has a `limit` of at least 1
   */
  page(view: V, cursor?: string): QueryPage<A>;
}

type ReadPage = (run: Run, isPage?: boolean, start?: Selection['after']) => Steps<QueryPage<unknown>>;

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
 * Creates a query from a `Selection`, for example one that you have modified. It is not checked again.
 *
 * @param data what the query shows as its `data`
 */
export function createQuery(selection: Selection, data: unknown): Query {
  const read = compileQuery(selection);
  const query = (view: object): unknown => runStepsNow(read(new Run(view))).rows;
  let readOn = selection.offset ? undefined : read;
  let readBack: ReadPage | undefined;
  function page(view: object, cursor?: string): QueryPage<unknown> {
    if (!hasPages(selection)) throw invalidQuery(`${selection.table}.limit`, 'pages need a limit from 1');
    if (cursor === undefined) return runStepsNow(read(new Run(view), true));
    const { after, isTurned } = readCursor(selection, cursor);
    const readPage = isTurned
      ? (readBack ??= compileQuery({ ...selection, ...turned(selection), offset: 0 }))
      : (readOn ??= compileQuery({ ...selection, offset: 0 }));
    return runStepsNow(readPage(new Run(view), true, after));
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
 * Compiles a query to steps, which pause if the meter of their run says so. With `isPage`, they return the cursors of
 * the neighbouring pages too, if the query has pages.
 */
export function compileQuery(selection: Selection): ReadPage {
  const { order, limit, one, offset = 0, isBackward } = selection;
  const find = compileRows(selection);
  const resultsOf = compileResults(selection);
  const sortKeyOf = compileSortKey(order);

  function* readPage(run: Run, start: Selection['after']): Steps<QueryPage<unknown>> {
    // Read one extra row to detect a further page. A cursor or an offset implies a page in the other direction.
    const found = yield* find(run, [], start, limit + 1);
    const hasMore = found.length > limit;
    const hasSkipped = found.length > 0 && (start !== undefined || offset > 0);
    const rows = isBackward ? found.slice(-limit) : found.slice(0, limit);
    const cursorAt = (row: Row, isTurned: boolean): Steps<string> =>
      retried(() => cursorAfter(isTurned ? turned(selection) : selection, sortKeyOf(row, run)));
    const [hasPrevious, hasNext] = isBackward ? [hasMore, hasSkipped] : [hasSkipped, hasMore];
    return {
      rows: yield* resultsOf(rows, run),
      ...(hasNext && { next: yield* cursorAt(rows.at(-1)!, isBackward === true) }),
      ...(hasPrevious && { previous: yield* cursorAt(rows[0]!, isBackward !== true) }),
    };
  }

  return function* (run, isPage = false, start = selection.after) {
    if (isPage && hasPages(selection)) return yield* readPage(run, start);
    const rows = yield* resultsOf(yield* find(run, [], start, limit), run);
    return { rows: one ? rows[0] : rows };
  };
}
