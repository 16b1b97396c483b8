import type { Synced } from '../client/client-types.js';
import type { ListSource } from '../client/growing-list.js';
import type { Query, ServedResult } from '../../query/facade.js';
import { liveSource, skippedSource } from './live-source.js';
import { useResult, type UseLiveOptions } from './use-result.js';

const SKIPPED: Synced<undefined> = { value: undefined, isLoading: false };

/**
 * Subscribes to a query on a client or a local store. Returns `{ value, isLoading }`, and re-renders the component when
 * the result changes. Unchanged rows keep their identity. A query of `memoir/query` may be recreated on each render.
 * Wrap a query that is a plain function in `useCallback`, or the hook subscribes again at each render. If the query is
 * undefined, the hook subscribes to nothing: `value` is undefined, and `isLoading` is false.
 *
 * A query that contains `Date.now()` never finishes loading, because each render creates a different query. Keep the
 * time in the component's state.
 *
 * @throws the error of the query, for an error boundary
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { createStore, table } from 'memoir/core';
 * import { queryOn } from 'memoir/query';
 * import { useLive } from 'memoir/react';
 *
 * const tables = { tasks: table(t.strict({ id: t.string, queue: t.string }), { primaryKey: 'id' }) };
 * const [store, query] = [createStore({ tables }), queryOn(tables)];
 *
 * function Queue({ queue }: { queue: string }) {
 *   const { value: tasks } = useLive(store, query('tasks', { where: { queue } }));
 *   return tasks.map(({ id }) => id).join(', ');
 * }
 * ```
 */
export function useLive<V, A, B = unknown>(
  client: { peek(query: Query<never, V>): unknown },
  query: Query<A, NoInfer<V>, B>,
  options?: UseLiveOptions<NoInfer<ServedResult<A, B>>>,
): Synced<ServedResult<A, B>>;
export function useLive<V, A>(
  store: { readonly head: number; read(query: (view: V) => never): unknown },
  query: (view: NoInfer<V>) => A,
  options?: UseLiveOptions<NoInfer<A>>,
): Synced<A>;
export function useLive<V, A>(
  store: { readonly head: number; read(query: (view: V) => never): unknown },
  query: ((view: NoInfer<V>) => A) | undefined,
  options?: UseLiveOptions<NoInfer<A>>,
): Synced<A | undefined>;
// TypeScript reports the last overload. It takes both sources, so that the error is about the query.
export function useLive<V, A, B = unknown>(
  source: ListSource<V>,
  query: Query<A, NoInfer<V>, B> | undefined,
  options?: UseLiveOptions<NoInfer<ServedResult<A, B>>>,
): Synced<ServedResult<A, B> | undefined>;
export function useLive(from: object, query: unknown, options: UseLiveOptions<unknown> = {}): Synced<unknown> {
  const key = (query as Partial<Query> | undefined)?.key ?? query;
  const createSource = () => (query === undefined ? skippedSource(SKIPPED) : liveSource(from, query as Query));
  return useResult(from, key, createSource, query === undefined ? {} : options);
}
