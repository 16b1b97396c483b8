import { useCallback, useSyncExternalStore } from 'react';

import type { Client, ClientStatus } from '../client/client-types.js';
import type { Tables } from '../../core/facade.js';

/** The status on the server and during hydration. */
const FIRST_STATUS: ClientStatus = {
  connection: 'connecting',
  position: undefined,
  waiting: [],
  refused: [],
  problem: undefined,
  needs: undefined,
};

/**
 * Returns the status of a client, and renders the component again when it changes.
 *
 * @example
 * ```ts
 * import type { Client } from 'memoir/client';
 * import { useStatus } from 'memoir/react';
 *
 * function Connection({ client }: { client: Client<{}, {}> }) {
 *   const { connection, waiting } = useStatus(client);
 *   return `${connection}, ${waiting.length} waiting`;
 * }
 * ```
 */
export function useStatus(client: Pick<Client<Tables, unknown>, 'status' | 'statusChanges'>): ClientStatus {
  const subscribe = useCallback(
    (onChange: () => void) => {
      const subscription = client.statusChanges().subscribe(onChange);
      return () => subscription.unsubscribe();
    },
    [client],
  );
  return useSyncExternalStore(
    subscribe,
    () => client.status,
    () => FIRST_STATUS,
  );
}
