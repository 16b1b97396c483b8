import { useEffect, useMemo, useSyncExternalStore } from 'react';

import type { Synced } from '../client/client-types.js';
import { untilBuilt, untilConnected, type LiveSource } from './live-source.js';
import { ResultSnapshots } from './result-snapshots.js';
import { rowReuser } from './reuse-rows.js';
import { handOver, leaveToBrowser, suspendOn } from './suspended-queries.js';

/** Options of `useLive` and `useGrowingList`. */
export interface UseLiveOptions<A> {
  /**
   * Suspends the component until the query has loaded, unless there is an `initial` value. Default: false.
   *
   * Offline, a query that is not cached stays suspended. On a store, a query always suspends while its projection is
   * being built.
   */
  readonly suspend?: boolean;
  /**
   * The value to return during server-side rendering, during hydration, and until the query has loaded. During the
   * first connection, it is also shown in place of stored rows, which may be older. Without it, a local store must have
   * the same rows on the server and in the browser.
   */
  readonly initial?: A | undefined;
}

/**
 * Renders the results of a source.
 *
 * @param key a text for a query of `memoir/query`, or else the function. The source is replaced when it changes.
 * @param whileLoading the members that a result has on the server, beside `value` and `isLoading`
 */
export function useResult<R extends Synced<unknown>>(
  from: object,
  key: unknown,
  createSource: () => LiveSource<R>,
  { suspend = false, initial }: UseLiveOptions<unknown>,
  whileLoading?: Partial<R>,
): R {
  const source = useMemo(
    () => untilBuilt(initial === undefined ? createSource() : untilConnected(createSource(), from), whileLoading),
    [from, key],
  );
  // Do not reuse rows for a function query: it may return anything, such as a cyclic graph, which copying would break.
  const snapshots = useMemo(
    () => new ResultSnapshots(source, typeof key === 'string' ? rowReuser() : (_, next) => next),
    [source],
  );
  // This is rendered on the server, and again during hydration, when a client may already have rows.
  const getOnServer = useMemo(() => {
    if (initial === undefined && (suspend || !source.isSynced)) return snapshots.get;
    let placeholder: R | undefined;
    return () => (placeholder ??= { ...placeholderOf(snapshots.get(), source.isSynced, initial), ...whileLoading });
  }, [snapshots, suspend, initial]);
  const result = useSyncExternalStore(snapshots.subscribe, snapshots.get, getOnServer);
  // Effects run in order, so the component has subscribed by now.
  useEffect(() => handOver(from, key), [from, key]);

  if (!result.isLoading || (source.isSynced && snapshots.hasLoaded)) return result;
  if (initial !== undefined) return { ...result, value: initial };
  // A store has no value to show while it is loading.
  if (!suspend && source.isSynced) return result;
  if (source.isIdle()) throw leaveToBrowser();
  throw suspendOn(from, key, createSource);
}

function placeholderOf<R extends Synced<unknown>>(result: R, isLoading: boolean, initial: unknown): R {
  const withoutRows = Array.isArray(result.value) ? [] : result.value;
  return { ...result, value: initial === undefined ? withoutRows : initial, isLoading };
}
