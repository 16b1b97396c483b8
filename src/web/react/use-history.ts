import { useMemo, useSyncExternalStore } from 'react';
import { filter, tap } from 'rxjs';

import type { RowHistoryOptions } from '../protocol/history.js';
import type { Client, SyncedHistory } from '../client/client-types.js';
import type { KeyOf, RowOf, Tables } from '../../core/facade.js';
import { idOfAll } from '../../query/facade.js';
import { skippedSource } from './live-source.js';
import { ResultSnapshots } from './result-snapshots.js';
import { rowReuser } from './reuse-rows.js';

const LOADING: SyncedHistory<never> = { value: [], isLoading: true, hasMore: false };
const SKIPPED: SyncedHistory<never> = { ...LOADING, isLoading: false };

/**
 * Subscribes to the changes of a row on a client, for example for an activity feed. Returns
 * `{ value, isLoading, hasMore }`, with the oldest change first. If the key is undefined, it subscribes to nothing.
 *
 * @param options `limit`: only this number of the newest changes. While another limit loads, the changes stay.
 *   `from: 'oldest'` accepts a log that has deleted its first batches.
 * @throws a `ServerError` if the server refuses the request, for an error boundary
 *
 * @example
 * ```ts ignore it needs a server
 * function Activity({ id }: { id: string }) {
 *   const { value: changes } = useHistory(desk, 'tickets', id, { limit: 20 });
 *   return changes.map(({ kind, after }) => `${kind}: ${after?.title}`).join(', ');
 * }
 * ```
 */
export function useHistory<S extends Tables, C, N extends keyof S & string>(
  client: Client<S, C>,
  table: N,
  key: KeyOf<S[N]> | undefined,
  options: RowHistoryOptions = {},
): SyncedHistory<RowOf<S[N]>> {
  type Result = SyncedHistory<RowOf<S[N]>>;
  const first: Result = key === undefined ? SKIPPED : LOADING;
  // What was shown last of this row, whatever the limit.
  const row = useMemo(() => ({ result: first }), [client, table, key === undefined, idOfAll([key].flat())]);
  const snapshots = useMemo(() => {
    const source = skippedSource(row.result);
    if (key === undefined) return new ResultSnapshots(source, rowReuser());
    const live = () =>
      client.history(table, key, options).pipe(
        // A history that is loading again has lost its store, and must not show its changes.
        filter(({ isLoading }, i) => !isLoading || i > 0),
        tap((result) => (row.result = result)),
      );
    return new ResultSnapshots({ ...source, isSynced: true, live }, rowReuser());
  }, [row, options.from, options.limit]);
  return useSyncExternalStore(snapshots.subscribe, snapshots.get, () => first);
}
