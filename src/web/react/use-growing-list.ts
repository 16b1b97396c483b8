import { ListPager, type GrowingList, type ListOf, type ListSource } from '../client/growing-list.js';
import type { Query } from '../../query/facade.js';
import { liveSource, skippedSource, type LiveSource } from './live-source.js';
import { useResult, type UseLiveOptions } from './use-result.js';

/** The list's flags during server-side rendering, when it shows `initial` or is loading. */
const WHILE_LOADING = { hasMore: false, isLoadingMore: false };

const SKIPPED: GrowingList<undefined> = {
  value: undefined,
  isLoading: false,
  hasMore: false,
  isLoadingMore: false,
  loadMore: () => undefined,
};

/**
 * Like `useLive`, for a list with a "Load more" button or an infinite scroll. The `limit` of the query is the size of a
 * page. Returns `{ value, isLoading, hasMore, isLoadingMore, loadMore }`. Another query begins with one page again.
 *
 * @throws the error of the query, for an error boundary; `OptionInvalid` unless the query has a `limit` of at least 1
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir/core';
 * import { queryOn } from 'memoir/query';
 * import { useGrowingList } from 'memoir/react';
 * import { createElement } from 'react';
 *
 * const tables = { posts: table(t.strict({ id: t.number }), { primaryKey: 'id' }) };
 * const store = createStore({ tables });
 * const newest = queryOn(tables)('posts', { orderBy: { id: 'desc' }, limit: 20 });
 *
 * function Posts() {
 *   const { value: posts, hasMore, loadMore } = useGrowingList(store, newest);
 *   return createElement('button', { onClick: loadMore, disabled: !hasMore }, `More than ${posts.length}`);
 * }
 * ```
 */
export function useGrowingList<V, R, B = unknown, From = unknown>(
  from: From & ListSource<V>,
  query: Query<readonly R[], NoInfer<V>, B>,
  options?: UseLiveOptions<NoInfer<ListOf<From, R, B>>>,
): GrowingList<ListOf<From, R, B>>;
export function useGrowingList<V, R, B = unknown, From = unknown>(
  from: From & ListSource<V>,
  query: Query<readonly R[], NoInfer<V>, B> | undefined,
  options?: UseLiveOptions<NoInfer<ListOf<From, R, B>>>,
): GrowingList<ListOf<From, R, B> | undefined>;
export function useGrowingList(
  from: object,
  query: Query<unknown, never> | undefined,
  options: UseLiveOptions<unknown> = {},
): GrowingList<unknown> {
  // Use a key of its own: `useLive` subscribes to the same query with another limit, so they must suspend separately.
  const key = query && `the pages of ${query.key}`;
  const createSource = () => (query === undefined ? skippedSource(SKIPPED) : listSource(from, query as Query));
  return useResult<GrowingList<unknown>>(from, key, createSource, query === undefined ? {} : options, WHILE_LOADING);
}

function listSource(from: object, query: Query): LiveSource<GrowingList<unknown>> {
  const pager = new ListPager(from, query);
  return { ...liveSource(from, query), peek: () => pager.peek(), live: () => pager.live() };
}
