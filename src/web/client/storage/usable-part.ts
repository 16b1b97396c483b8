import type { Selection } from '../../../query/facade.js';
import { tablesOf } from '../local/coverage.js';
import type { ServerRows } from '../local/local-store.js';
import type { ServerState, Subscribed } from '../local/server-state.js';
import type { ClientDefinitions } from '../network/client-definitions.js';

/**
 * What a release can show of a stored state: the rows of each unchanged table, and the results of the queries that read
 * no other. The remaining queries count as failed, so they are loading until the server has answered.
 */
export function usablePart(
  state: ServerState,
  rows: ServerRows,
  definitions: ClientDefinitions,
  selectionOf: (query: Subscribed) => Selection | undefined,
): { readonly state: ServerState; readonly rows: ServerRows } {
  if (state.tables === definitions.digest) return { state, rows };
  const unchanged = definitions.unchangedTables(state, rows);
  const served = state.served.map((form, i) => {
    const selection = selectionOf(state.subscriptions[i]!);
    // Only digests tell that a result fits: the rows from which the server has computed it are not stored.
    const isKnown = selection !== undefined && (form === 'rows' || state.digests !== undefined);
    return isKnown && tablesOf(selection).every((table) => unchanged.has(table)) ? form : 'failed';
  });
  const results = Object.fromEntries(Object.entries(state.results).filter(([i]) => served[Number(i)] === 'result'));
  return {
    // Without a token, the server sends all rows.
    state: { ...state, served, results, token: '' },
    rows: new Map([...rows].filter(([, { table }]) => unchanged.has(table))),
  };
}
