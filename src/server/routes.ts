import { commandsRoute } from './commands/commands-route.js';
import { openApiRoute } from './openapi/openapi-route.js';
import type { AnyServeOptions } from './options.js';
import type { Route, ServerParts } from './route.js';

/** All routes of a handler. @param served the first argument of `serve` */
export function createRoutes(served: object, parts: ServerParts, options: AnyServeOptions): readonly Route[] {
  const routes: Route[] = [];
  if (options.commands !== undefined) routes.push(commandsRoute(served, parts, options));
  return [...routes, openApiRoute(routes, options.openApi)];
}
