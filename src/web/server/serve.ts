import type { Commands } from '../../commands/command-types.js';
import { warnOnce, type EventSchemas, type NoEvents, type Tables } from '../../core/facade.js';
import { NODE, type NodeInternals } from '../../fsm/node/node-internals.js';
import { HALTED, type ReplicatedFsm } from '../../fsm/replicated-fsm.js';
import type { ReadableStore } from '../../store/facade.js';
import type { User } from '../../commands/sessions/caller.js';
import { HOSTING, type HasHosting } from '../../tenants/hosting.js';
import type { Stores } from '../../tenants/stores-types.js';
import { warnOfOpenChildren } from './access/open-children.js';
import { Policy } from './access/policy.js';
import { withoutRepeatedRuleErrors } from './access/rule-mistakes.js';
import { Authenticator } from './authenticator.js';
import { halted, machineRouting } from './cluster/machine-routing.js';
import { NODE_OPTION_NAMES, type ServeNodeOptions } from './cluster/node-options.js';
import { nodeRouting } from './cluster/node-routing.js';
import { directRun } from './commands/direct-run.js';
import { refuseUnguarded } from './commands/unguarded-commands.js';
import { ForwardFailures } from './forwarding/forward-failures.js';
import { OriginalHeads } from './forwarding/original-heads.js';
import type { DrainableHandler } from './handler-types.js';
import { host } from './host.js';
import { respondToFetch } from './http/fetch-transport.js';
import { Origins } from './http/origins.js';
import { RESPOND, type HasRespond, type Respond } from './http/outgoing.js';
import { invalidOption, resolveLimits } from './limits.js';
import { selectorOf } from './login.js';
import { OpenRequests } from './open-requests.js';
import { OPTION_NAMES, type AnyServeOptions, type ServeOptions } from './options.js';
import { readAs } from './reads/read-as.js';
import type { ReadParts } from './reads/read-parts.js';
import { checkVersions, servedDefinitions } from './releases/served-definitions.js';
import { MemoryAccount } from './resources/memory-account.js';
import { Scheduler } from './resources/scheduler.js';
import { StateReader } from './resources/state-reader.js';
import { Responder, type Routing } from './responder.js';
import type { ServerParts } from './route.js';
import { Router } from './router.js';
import { createRoutes } from './routes.js';
import { checkStoresOptions, STORES_OPTION_NAMES, type ServeStoresOptions } from './tenants/stores-options.js';
import { storesRouting } from './tenants/stores-routing.js';
import { UserLimits } from './user-limits.js';

/**
 * Makes many stores available over HTTP. `storeOf` chooses the store of each request, which is forwarded if another
 * process owns that store.
 *
 * @param stores the result of `openStores`
 * @throws `DefinitionInvalid` if an option is invalid, or if the stores lack the `sessionTables` that `commands` need
 *
 * @example
 * ```ts
 * import type { DurableStore, Tables } from 'memoir';
 * import { serve, type Authenticate } from 'memoir/server';
 * import type { Stores } from 'memoir/stores';
 *
 * type Member = { id: string; team: string };
 * export const serveTeams = (teams: Stores<DurableStore<Tables>>, authenticate: Authenticate<Member>) =>
 *   serve(teams, { authenticate, storeOf: (_request, user) => user.team });
 * ```
 */
export function serve<
  S extends Tables,
  E extends EventSchemas = NoEvents,
  U extends User = User,
  const X = unknown,
  C extends Commands<S, E> = Commands<S, E>,
>(
  stores: Stores<ReadableStore<S, E>>,
  options: ServeStoresOptions<NoInfer<S>, NoInfer<E>, U, X, C>,
): DrainableHandler<U, C>;
/**
 * Makes a node of a cluster available over HTTP. Every node takes commands, and passes them to the leader.
 * A node that is starting or has halted answers 503.
 *
 * @param node the result of `openNode`
 * @throws `DefinitionInvalid` if an option is invalid
 *
 * @example
 * ```ts
 * import type { Tables } from 'memoir';
 * import type { Commands } from 'memoir/commands';
 * import type { ClusterNode } from 'memoir/fsm';
 * import { serve, type Authenticate } from 'memoir/server';
 *
 * export const serveJobs = (node: ClusterNode<Tables, Commands<Tables>>, authenticate: Authenticate) =>
 *   serve(node, { authenticate, access: { jobs: { read: true } } });
 * ```
 */
export function serve<
  S extends Tables,
  E extends EventSchemas = NoEvents,
  U extends User = User,
  const X = unknown,
  C extends Commands<S, E> = Commands<S, E>,
>(
  node: { readonly store: ReadableStore<S, E>; readonly consensus: object },
  options: ServeNodeOptions<NoInfer<S>, NoInfer<E>, U, X, C>,
): DrainableHandler<U, C>;
// This overload is redundant. But with four overloads, TypeScript 5 reports only the last one's error, which is clear.
/** Makes a state machine available over HTTP. It takes commands if you pass `propose`. */
export function serve<
  S extends Tables,
  E extends EventSchemas = NoEvents,
  U extends User = User,
  const X = unknown,
  C extends Commands<S, E> = Commands<S, E>,
>(
  machine: { readonly store: ReadableStore<S, E> },
  options: ServeOptions<NoInfer<S>, NoInfer<E>, U, X, C>,
): DrainableHandler<U, C>;
/**
 * Makes a store available over HTTP. The returned handler works in any runtime or framework that uses the standard
 * `Request` and `Response`; for node:http and Express, pass it to `nodeHandler` of `memoir/server/node`.
 *
 * In Hono, write `app.all('/api/*', mount(handler))`, with `mount` from `hono/mount`. In Bun, write
 * `Bun.serve({ fetch: handler })`. Raise Bun's option `idleTimeout` if a command or the first result of a query can
 * take longer than 8 seconds.
 *
 * Reading a very large batch from the past blocks all users, about as long as writing it did. So write large imports in
 * transactions of a few thousand rows.
 *
 * A serverless function would load the whole state at each cold start. Run the store in a server instead, and let your
 * functions call that server.
 *
 * @param served any store, a replica, or a state machine
 * @throws `DefinitionInvalid` if an option is invalid, or if the store lacks the `sessionTables` that `commands` need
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
 * const add = command(t.string, (tx, id, { user }) => void tx.notes.insert({ id, by: user.id }), { allow: true });
 * const store = createStore({ tables: { ...tables, ...sessionTables() } });
 * const handler = serve(store, { commands: { add }, authenticate: () => ({ user: { id: 'ada' } }) });
 *
 * const body = JSON.stringify({ id: 'first', name: 'add', input: 'n1' });
 * const headers = { 'content-type': 'application/json' };
 * const response = await handler(new Request('http://localhost/commands', { method: 'POST', headers, body }));
 * console.log(response.status, store.now().notes.get('n1')); // 200 { id: 'n1', by: 'ada' }
 * ```
 */
export function serve<
  S extends Tables,
  E extends EventSchemas = NoEvents,
  U extends User = User,
  const X = unknown,
  C extends Commands<S, E> = Commands<S, E>,
>(
  served: ReadableStore<S, E> | { readonly store: ReadableStore<S, E> },
  options: ServeOptions<NoInfer<S>, NoInfer<E>, U, X, C>,
): DrainableHandler<U, C>;
export function serve(served: object, options: unknown): DrainableHandler {
  const node = (served as { readonly [NODE]?: NodeInternals } | undefined)?.[NODE];
  if (node !== undefined) return serveNode(node, options);
  const hosting = (served as Partial<HasHosting> | undefined)?.[HOSTING];
  if (hosting === undefined) return serveRoutes(served, options, createRoutes);
  using blank = hosting.createBlank();
  const given = checkStoresOptions(checkOptions(options, STORES_OPTION_NAMES));
  return createHandler(blank, given, (parts) => storesRouting(hosting, parts, given));
}

/** Implements `serve`, for any routes. */
export function serveRoutes(served: object, options: unknown, routesOf: typeof createRoutes): DrainableHandler {
  const given = checkOptions(options, OPTION_NAMES);
  return createHandler(served, given, (parts) => {
    const authenticator = new Authenticator(given, parts);
    const routes = routesOf(served, parts, given);
    const outage = () => (served as ReplicatedFsm)[HALTED] && halted((served as ReplicatedFsm)[HALTED]!);
    if (HALTED in served) return { authenticator, ...machineRouting(outage, routes, parts, given) };
    const router = new Router(routes, given.prefix);
    return { authenticator, router, readAs: readAs(parts, (_user, _request, read) => read(parts)) };
  });
}

function serveNode(node: NodeInternals, options: unknown): DrainableHandler {
  const given = checkOptions(options, NODE_OPTION_NAMES);
  return createHandler({ store: node.store, [NODE]: node }, given, (parts) => nodeRouting(node, parts, given));
}

function createHandler(
  served: object,
  given: AnyServeOptions,
  routingOf: (parts: ReadParts) => Routing,
): DrainableHandler {
  const { onError: report = host.logError } = given;
  const onError = withoutRepeatedRuleErrors((error) => void reportError(report, error));
  const { warn } = warnOnce(onError);
  const draining = new AbortController();
  const closing = new AbortController();
  const store = storeOf(served);
  const reader = new StateReader(store);
  const limits = resolveLimits(given.limits, given.commands && reader.outcomes.bytesMax);
  const policy = new Policy(store, given, warn);
  const definitions = servedDefinitions(policy);
  checkVersions(definitions);
  const parts: ReadParts = {
    store,
    policy,
    definitions,
    canLag: HALTED in served || NODE in served,
    limits,
    users: new UserLimits(limits),
    scheduler: new Scheduler(),
    memory: new MemoryAccount(limits),
    reader,
    originalHeads: new OriginalHeads(given.secret),
    forwardFailures: new ForwardFailures(onError),
    onError,
    warn,
    draining: draining.signal,
    closed: closing.signal,
  };
  const requests = new OpenRequests(parts.draining);
  const routing = routingOf(parts);
  warnOfOpenChildren(parts, given);
  const responder = new Responder({ ...parts, ...routing, origins: new Origins(given.origins), requests });
  const respond: Respond = (incoming) => responder.respond(parts.originalHeads.restore(incoming));
  const handler = (request: Request, source?: unknown) => respondToFetch(respond, request, source);
  const direct: HasRespond = {
    [RESPOND]: { handler, respond, hasRoute: (target) => routing.router.match(target) !== undefined },
  };
  return Object.assign(handler, direct, {
    readAs: routing.readAs,
    run: directRun(parts, routing, given) as DrainableHandler['run'],
    drain: () => draining.abort(),
    close() {
      draining.abort();
      closing.abort();
    },
    disconnect: (who: unknown) => requests.disconnect(selectorOf(who)),
  });
}

async function reportError(onError: (error: unknown) => unknown, error: unknown): Promise<void> {
  try {
    await onError(error);
  } catch {
    // An error of `onError` itself can be reported nowhere.
  }
}

function checkOptions(options: unknown, names: readonly string[]): AnyServeOptions {
  const given = (options ?? {}) as Partial<AnyServeOptions>;
  if (typeof given.authenticate !== 'function')
    throw invalidOption('authenticate', 'must be a function that finds the user of a request');
  const unknown = Object.keys(given).find((name) => !names.includes(name));
  if (unknown !== undefined) throw invalidOption(unknown, `is not an option of serve: use ${names.join(', ')}`);
  for (const name of ['propose', 'forward', 'onError'] as const)
    if (!['function', 'undefined'].includes(typeof given[name])) throw invalidOption(name, 'must be a function');
  if (!['function', 'boolean', 'undefined'].includes(typeof given.trace))
    throw invalidOption('trace', 'must be true, false or a function');
  if (!['boolean', 'undefined'].includes(typeof given.hideInResults))
    throw invalidOption('hideInResults', 'must be true or false');
  refuseUnguarded(given.commands);
  return given as AnyServeOptions;
}

function storeOf(served: unknown): ServerParts['store'] {
  const isStore = (value: unknown): value is ServerParts['store'] =>
    typeof (value as Partial<ServerParts['store']> | undefined)?.asOf === 'function';
  const store = isStore(served) ? served : (served as { readonly store?: unknown } | undefined)?.store;
  if (isStore(store)) return store;
  throw invalidOption('store', 'must be a store, a replica or a state machine: await openStore before you call serve');
}
