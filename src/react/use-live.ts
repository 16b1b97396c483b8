import { useEffect, useMemo, useSyncExternalStore } from 'react';

import type { Synced } from '../entries/client.js';
import type { Query } from '../entries/query.js';
import { liveSource, type LiveSource } from './live-source.js';
import { ResultSnapshots } from './result-snapshots.js';
import { rowReuser } from './reuse-rows.js';
import { handOver, suspendOn } from './suspended-queries.js';

/** Options of `useLive`. */
export interface UseLiveOptions<A> {
  /** Suspends the component while the query is loading, unless there is an `initial` value. Default: false. */
  readonly suspend?: boolean;
  /** The value to return during server-side rendering, during hydration, and while the query is loading. */
  readonly initial?: A | undefined;
}

/**
 * Subscribes to a query on a client or a local store. Returns `{ value, isLoading }`, and re-renders the component when
 * the result changes. Unchanged rows keep their identity. A query of `memoir/query` may be recreated on each render.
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
export function useLive<V, A>(
  client: { peek(query: Query<never, V>): unknown },
  query: Query<A, NoInfer<V>>,
  options?: UseLiveOptions<NoInfer<A>>,
): Synced<A>;
export function useLive<V, A>(
  store: { readonly head: number; read(query: (view: V) => never): unknown },
  query: (view: NoInfer<V>) => A,
  options?: UseLiveOptions<NoInfer<A>>,
): Synced<A>;
export function useLive(from: object, query: unknown, options: UseLiveOptions<unknown> = {}): Synced<unknown> {
  const { suspend = false, initial } = options;
  const key = (query as Partial<Query> | undefined)?.key ?? query;
  const source = useMemo(() => liveSource(from, query as Query), [from, key]);
  // A function may return anything, such as a graph with cycles, which a copy of some objects would break.
  const snapshots = useMemo(
    () => new ResultSnapshots(source, key === query ? (_, next) => next : rowReuser()),
    [source],
  );
  const getOnServer = useMemo(() => serverSnapshot(source, snapshots, options), [snapshots, suspend, initial]);
  const result = useSyncExternalStore(snapshots.subscribe, snapshots.get, getOnServer);
  // Effects run in order, so the component has subscribed by now.
  useEffect(() => handOver(from, key), [from, key]);

  if (!result.isLoading) return result;
  if (initial !== undefined) return { value: initial, isLoading: true };
  if (suspend) throw suspendOn(from, key, source);
  return result;
}

/** What is rendered on the server, and again during hydration, when a client may already have rows. */
function serverSnapshot(source: LiveSource, snapshots: ResultSnapshots, { suspend, initial }: UseLiveOptions<unknown>) {
  if (initial === undefined && (suspend === true || !source.isSynced)) return snapshots.get;
  const withoutRows = (value: unknown): unknown => (Array.isArray(value) ? [] : value);
  let result: Synced<unknown> | undefined;
  return (): Synced<unknown> => {
    result ??= {
      value: initial === undefined ? withoutRows(snapshots.get().value) : initial,
      isLoading: source.isSynced,
    };
    return result;
  };
}
