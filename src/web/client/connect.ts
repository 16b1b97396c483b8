import type { Tables } from '../../core/facade.js';
import type { User } from '../../commands/sessions/caller.js';
import { checkConnectOptions } from './check-options.js';
import type { Client, ConnectOptions } from './client-types.js';
import { SyncedClient } from './synced-client.js';

/**
 * Creates a client for a server of `memoir/server`. The client is returned immediately and connects in the background.
 * If the connection fails or is lost, the client retries with exponential backoff.
 *
 * - If a command removes a row from a full list with a `limit`, the list is short and has `isStale` until the server
 *   responds.
 * - A random default in the schema of a table differs in each run of a handler. Do not use one for a key.
 *
 * Over HTTP/1.1, a user's fifth and later tabs show changes late. Browsers allow only six connections to a host, so
 * memoir lets four tabs keep a connection open, and the others poll. Without HTTPS, the tabs cannot coordinate, so six
 * visible tabs use up all connections and block every other request. Serve the page and the API from one origin over
 * HTTP/2.
 *
 * @param options the `url`, the `tables` and `commands` that the server has, and the `user`; see {@link ConnectOptions}
 * @throws `OptionInvalid` for a missing, unknown or invalid option; `DefinitionInvalid` for an invalid definition
 *
 * @example
 * ```ts ignore it needs a server
 * const desk = connect({ url: '/api', tables, commands, user: { id: 'ada' } });
 * desk.live(openTickets).subscribe(({ value, isLoading }) => render(value, isLoading));
 * await desk.run('close', { id: 17 });
 * ```
 */
export function connect<
  S extends Tables,
  C extends Readonly<Record<string, object>> = Record<never, never>,
  U extends User = User,
>(options: ConnectOptions<S, C, U>): Client<S, C> {
  checkConnectOptions(options);
  return new SyncedClient(options) as Client<S, C>;
}
