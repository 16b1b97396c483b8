import type { Hosting } from '../../../tenants/hosting.js';
import { STORE_HEADER } from '../../protocol/store-header.js';
import type { Reply } from '../http/exchange.js';
import { closedError, isStoreMissing } from '../http/problems.js';
import { openApiRoute } from '../openapi/openapi-route.js';
import { readAs, type ReadStore } from '../reads/read-as.js';
import type { ReadParts } from '../reads/read-parts.js';
import type { RequestContext } from '../request-context.js';
import type { Routing } from '../responder.js';
import type { JsonObject, Route } from '../route.js';
import { Router } from '../router.js';
import { answerHeaders } from './peer-request.js';
import { Peers } from './peers.js';
import { StoreAuthenticator } from './store-authenticator.js';
import { StoreDispatcher } from './store-dispatcher.js';
import { StorePrefix } from './store-prefix.js';
import { StoreRoutes } from './store-routes.js';
import type { AnyStoresOptions } from './stores-options.js';

const STORE_PARAMETER = {
  name: STORE_HEADER,
  in: 'header',
  description: 'The name of the store, percent-encoded. The request is refused if it would reach another one.',
  schema: { type: 'string' },
};

/** Puts together a handler for many stores. @param parts for a blank store @throws `DefinitionInvalid` */
export function storesRouting(hosting: Hosting, parts: ReadParts, options: AnyStoresOptions): Routing {
  const prefix = new StorePrefix(options.prefix);
  const authenticator = new StoreAuthenticator(options, parts, prefix);
  const local = new StoreRoutes(parts, options);
  const dispatcher = new StoreDispatcher({ hosting, authenticator, local, peers: new Peers(hosting, parts, prefix) });
  const routes = local.templates.map((template): Route => ({
    method: template.method,
    path: template.path,
    handle: async (context) => withStoreName(await dispatcher.handle(template, context), context),
    describe: (schemas) => withStoreParameter(template.describe(schemas)),
  }));
  const router = new Router([...routes, openApiRoute(routes, options.openApi)], options.prefix);
  local.follow(hosting);
  return {
    authenticator,
    readAs: readAs(parts, storeReader(hosting, authenticator, local)),
    headersFor: answerHeaders,
    router: { match: (target) => router.match(prefix.generalize(target)), notFound: () => router.notFound() },
  };
}

/** Tells a caller that has named no store which one it has reached. */
function withStoreName(reply: Reply, { incoming, storeName }: RequestContext): Reply {
  if (incoming.header(STORE_HEADER) !== undefined) return reply;
  return { ...reply, headers: { ...reply.headers, [STORE_HEADER]: encodeURIComponent(storeName!) } };
}

function withStoreParameter({ parameters = [], ...operation }: JsonObject): JsonObject {
  return { ...operation, parameters: [...(parameters as readonly unknown[]), STORE_PARAMETER] };
}

/** Reads the store that `storeOf` chooses, as for a request. One that another process owns opens here as a guest. */
function storeReader(hosting: Hosting, authenticator: StoreAuthenticator, local: StoreRoutes): ReadStore {
  return async (user, { store, method = 'GET', url = 'http://localhost/', headers = new Headers() }, read) => {
    const { store: name } = await authenticator.loginAs(user, { method, url, headers }, store);
    const reach = (create: boolean) => hosting.reach(name, { create, forwarding: 'never' });
    const place = await reach(false).catch(async (error: unknown) => {
      if (isStoreMissing(error) && (await authenticator.mayCreate(name, user))) return reach(true);
      throw error;
    });
    if ('address' in place) throw closedError();
    try {
      return await read(local.readPartsOf(place));
    } finally {
      place.release();
    }
  };
}
