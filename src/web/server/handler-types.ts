import type { AnswerOf, InputOf } from '../../commands/command-types.js';
import type { Position } from '../../core/facade.js';
import type { User } from '../../commands/sessions/caller.js';
import type { Query, ServedResult } from '../../query/facade.js';
import type { RequestHead } from './http/exchange.js';
import type { StoreRequest } from './tenants/stores-options.js';

/** Answers HTTP requests for a store. */
export interface ServerHandler {
  /**
   * Answers a request. The promise never rejects: errors become error responses.
   * @param source passed on to `authenticate`, for example the request object of your framework
   */
  (request: Request, source?: unknown): Promise<Response>;
  /**
   * Ends all streams, and answers waiting and later requests with 503. A command that has begun runs to its
   * end, and finished answers can still be read. The store stays open.
   */
  close(): void;
}

/** A `ServerHandler` that can also end the requests of a user. */
export interface StoreHandler<U extends User = User> extends ServerHandler {
  /**
   * Ends the streams and running requests of a user in this process, with the status 401. Call it after a logout or a
   * change of rights. Clients then connect again, and `authenticate` decides what they may do.
   *
   * @param who the id of a user, or a function that selects requests, for example by the cookie of one session. With
   *   many stores, an id applies to all of them, and the function also gets the name of the store.
   * @throws `OptionInvalid` if `who` is neither
   *
   * @example
   * ```ts
   * import type { StoreHandler } from 'memoir/server';
   *
   * export function afterLogout(handler: StoreHandler, token: string) {
   *   handler.disconnect((_user, { headers }) => headers.get('authorization') === `Bearer ${token}`);
   * }
   * ```
   */
  disconnect(who: string | number | ((user: U, request: RequestHead, store: string | undefined) => boolean)): void;
}

/** Options of `run` of a handler. */
export interface RunOptions<U extends User = User> {
  /** Whom the command runs for, as `authenticate` would return that user. */
  readonly user: U;
  /**
   * An idempotency key of up to 128 characters: a repetition by the same user gets the first outcome, also over HTTP.
   * Without it, each call runs the command.
   */
  readonly id?: string | undefined;
  /** Only for many stores: the name that `storeOf` gets as `request.store`. */
  readonly store?: string | undefined;
  /**
   * The request that has caused the call, for the options `trace` and `storeOf`. A process that forwards commands needs
   * it, because the writer authenticates the user again. `run` then waits up to 2 s for its own store to have the
   * command.
   */
  readonly request?: Partial<RequestHead> | undefined;
}

/** Options of `readAs` of a handler. Those besides `at` are only for many stores, whose `storeOf` gets them. */
export interface ReadAsOptions extends Partial<StoreRequest> {
  /** A past state, by offset, position or time. The access rules must grant the `past`. Default: the current state. */
  readonly at?: number | Position | Date | undefined;
}

/** A `StoreHandler` that can also read as a user, and run its commands `C` for one. */
export interface ServedHandler<U extends User = User, C = unknown> extends StoreHandler<U> {
  /**
   * Runs a query in this process, and returns what a client of the user would get: no hidden rows or fields. The limits
   * of the server do not apply.
   *
   * @param request `at` for a past state; for many stores, what `storeOf` gets, such as `{ store: 'acme' }`
   * @throws (rejects) `OptionInvalid` if the query uses a hidden table or field, if the past of one of its tables is
   *   denied, or if `storeOf` refuses the user; with `at`, the errors of `asOf`
   *
   * @example
   * ```ts
   * import type { Query } from 'memoir/query';
   * import type { ServedHandler } from 'memoir/server';
   *
   * export async function exportRoute(handler: ServedHandler, user: { id: string }, query: Query): Promise<Response> {
   *   return Response.json(await handler.readAs(user, query));
   * }
   * ```
   */
  readAs<A, B = unknown>(user: U, query: Query<A, never, B>, request?: ReadAsOptions): Promise<ServedResult<A, B>>;
  /**
   * Runs a command for a user, with the checks and records of a request. The limits on rates and connections do not
   * apply.
   *
   * @returns the result that a client of the user would get, once it is stored
   * @throws (rejects) a `Rejection` if the command is rejected or its input is invalid; a `MemoirError` if it has no
   *   outcome, such as `OutcomeUnknown`, after which only a call with the same `id` is safe
   *
   * @example
   * ```ts
   * import * as t from 'io-ts';
   * import { createStore, table } from 'memoir';
   * import { commandOn } from 'memoir/commands';
   * import { serve, sessionTables } from 'memoir/server';
   *
   * const tables = { notes: table(t.strict({ id: t.string, by: t.string }), { primaryKey: 'id' }) };
   * const command = commandOn(tables).forUser<{ id: string }>();
   * const add = command(t.string, (tx, id, { user }) => tx.notes.insert({ id, by: user.id }), { allow: true });
   * const store = createStore({ tables: { ...tables, ...sessionTables() } });
   * const handler = serve(store, { commands: { add }, authenticate: () => undefined });
   * console.log(await handler.run('add', 'n1', { user: { id: 'ada' } })); // { id: 'n1', by: 'ada' }
   * ```
   */
  // With `C` only in the type parameters, one variable can hold handlers that have different commands.
  run<N extends keyof C & string, D extends C[N] = C[N]>(
    name: N,
    input: InputOf<D>,
    options: RunOptions<U>,
  ): Promise<AnswerOf<{ one: D }>>;
}

/** The result of `serve`: a `ServedHandler` that can also stop taking requests before it closes. */
export interface DrainableHandler<U extends User = User, C = unknown> extends ServedHandler<U, C> {
  /**
   * Ends all streams and answers requests with 503, as `close` does, but `run` and `readAs` keep working. Call it first
   * in a shutdown, so that running routes, effects and subscribers can finish their commands. It waits for nothing.
   *
   * To shut down a server without `runServer`:
   *
   * 1. Call `drain`. Clients then retry their requests.
   * 2. Wait for `server.close()`. Destroy the connections of stalled clients after a few seconds.
   * 3. Await `store.close()`, and then call `handler.close()`. Until then, routes and effects can run commands.
   *
   * @example
   * ```ts
   * import type { DurableStore, Tables } from 'memoir';
   * import type { DrainableHandler } from 'memoir/server';
   *
   * export async function stop(handler: DrainableHandler, store: DurableStore<Tables>, routes: Promise<unknown>[]) {
   *   handler.drain();
   *   await Promise.allSettled(routes);
   *   await store.close().finally(() => handler.close());
   * }
   * ```
   */
  drain(): void;
}
