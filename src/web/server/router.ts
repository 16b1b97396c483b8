import { badRequest, ProblemError } from './http/problems.js';
import { invalidOption } from './limits.js';
import type { Route } from './route.js';

/** How the `detail` of the answer for an unknown path begins. */
export const NO_SUCH_PATH = 'there is no such path';

export interface Match {
  /** The routes of one path. */
  readonly routes: readonly Route[];
  readonly params: Readonly<Record<string, string>>;
}

/** Finds the routes for a path. */
export class Router {
  readonly #prefix: string;
  readonly #paths: readonly { readonly pattern: RegExp; readonly routes: readonly Route[] }[];

  /** @throws `DefinitionInvalid` */
  constructor(routes: readonly Route[], prefix = '') {
    if (typeof prefix !== 'string' || !/^(\/[^?#]*)?$/.test(prefix))
      throw invalidOption('prefix', `must be a path such as /api, got ${prefix}`);
    this.#prefix = prefix.endsWith('/') ? prefix : `${prefix}/`;
    this.#paths = [...new Set(routes.map(({ path }) => path))].map((path) => ({
      pattern: new RegExp(`^${path.replaceAll('.', String.raw`\.`).replaceAll(/\{(\w+)\}/g, '(?<$1>[^/]+)')}/?$`),
      routes: routes.filter((route) => route.path === path),
    }));
  }

  /** @param target a path, with or without a query string */
  match(target: string): Match | undefined {
    if (!target.startsWith(this.#prefix)) return undefined;
    const end = target.indexOf('?');
    const path = target.slice(this.#prefix.length, end < 0 ? undefined : end);
    for (const { pattern, routes } of this.#paths) {
      const found = pattern.exec(path);
      if (found !== null) return { routes, params: found.groups ?? {} };
    }
    return undefined;
  }

  notFound(): ProblemError {
    const paths = this.#paths.map(({ routes }) => this.#prefix + routes[0]!.path);
    const detail = `${NO_SUCH_PATH}: use ${paths.join(', ')}`;
    return new ProblemError(404, { code: 'OptionInvalid', reason: 'NotFound', detail });
  }
}

export function methodsOf({ routes }: Match): string {
  return routes.map(({ method }) => (method === 'GET' ? 'GET, HEAD' : method)).join(', ');
}

/** A route for GET also answers HEAD (RFC 9110, section 9.3.2). */
export function routeOf(match: Match, method: string): Route {
  const route = match.routes.find((one) => one.method === (method === 'HEAD' ? 'GET' : method));
  if (route !== undefined) return route;
  const allow = methodsOf(match);
  throw new ProblemError(405, { code: 'OptionInvalid', reason: 'MethodNotAllowed', detail: `use ${allow}` }, { allow });
}

export function decodeParams({ params }: Match): Match['params'] {
  const decoded: Record<string, string> = {};
  for (const [name, text] of Object.entries(params)) {
    try {
      decoded[name] = decodeURIComponent(text);
    } catch {
      throw badRequest(name, 'has an invalid percent-encoding');
    }
  }
  return decoded;
}
