import { recognizeAcrossCopies, type Tables } from '../../../core/facade.js';
import type { Problem } from '../../protocol/problem.js';
import { STORE_HEADER } from '../../protocol/store-header.js';
import { readWire } from '../../protocol/wire-values.js';
import type { ClientStatus, ConnectOptions } from '../client-types.js';

/**
 * The error for a request that the server has refused. `problem` has the HTTP status, the error code and the details.
 *
 * @example
 * ```ts
 * import { ServerError } from 'memoir/client';
 *
 * const error = new ServerError({ title: 'Forbidden', status: 403, code: 'OptionInvalid', detail: 'no such table' });
 * console.log(error.problem.status, error.message); // 403 no such table
 * ```
 */
export class ServerError extends Error {
  static {
    recognizeAcrossCopies(this, 'ServerError');
  }

  override readonly name = 'ServerError';

  constructor(readonly problem: Problem) {
    super(problem.detail ?? `${problem.title}: ${problem.code}`);
  }
}

/** True if retrying the same request can never succeed. A proxy's 400 does not count: a cookie may cause it. */
export function isUnreadable({ status, reason }: Problem): boolean {
  return status === 413 || reason === 'RequestInvalid';
}

/** What the user has to do about a problem. */
export function needOf(problem: Problem | undefined): ClientStatus['needs'] {
  const reason = problem?.reason;
  if (problem?.status === 401 || reason === 'UserChanged' || reason === 'StoreChanged') return 'login';
  return reason === 'ClientTooOld' || reason === 'CommandUnknown' || reason === 'DefinitionsDiffer'
    ? 'reload'
    : undefined;
}

/** Why the user has no store, if that is the problem. A query of a hidden field is `Forbidden` with another path. */
export function noStoreOf(problem: Problem | undefined): ClientStatus['noStore'] {
  if (problem?.reason === 'StoreNotFound') return 'missing';
  return problem?.reason === 'Forbidden' && problem.path === 'store' ? 'forbidden' : undefined;
}

/** True during server-side rendering with a relative `url`, which `fetch` cannot resolve there. */
export function isRelativeOnServer({ url, fetch: send }: ConnectOptions<Tables, unknown>): boolean {
  return send === undefined && !('location' in globalThis) && !/^[a-z][\w+.-]*:/i.test(String(url));
}

export const URL_INVALID: Problem = {
  title: 'Bad Request',
  status: 400,
  code: 'OptionInvalid',
  path: 'url',
  detail: 'the url of the client is invalid here: a relative one works only in a browser',
};

/** Rethrows an error of `fetch`, as `URL_INVALID` if the URL is at fault. Node reports that in `cause`. */
function explainFailure(error: unknown): never {
  const { code } = ((error as Error | undefined)?.cause ?? error ?? {}) as { readonly code?: unknown };
  throw code === 'ERR_INVALID_URL' ? new ServerError(URL_INVALID) : error;
}

/** The error for a response that reflects an older state than the client has already seen. */
export function serverIsBehind(): ServerError {
  const detail = 'the server has yet to reach the state that this client has seen';
  return new ServerError({ title: 'Service Unavailable', status: 503, code: 'OffsetInFuture', detail });
}

/** The error for rows that the client's tables refuse. */
export function rowsDoNotFit(): ServerError {
  return new ServerError({
    title: 'Conflict',
    status: 409,
    code: 'SchemaIncompatible',
    reason: 'ClientTooOld',
    detail: "the server's rows do not fit the client's tables: reload the page",
  });
}

/** Sends JSON to a route of the server. @throws (rejects) `ServerError` unless the status is 200 */
export type Post = (path: string, body: object, signal: AbortSignal | undefined) => Promise<Response>;

/** @param onError gets the errors of the function `headers` */
export function poster(options: ConnectOptions<Tables, unknown>, onError: (error: unknown) => void): Post {
  const { url, store, headers, fetch: send, user } = options;
  const named: Record<string, string> = store === undefined ? {} : { [STORE_HEADER]: encodeURIComponent(store) };
  const base = String(url).replace(/\/*$/, '/');
  async function currentHeaders(): Promise<object | undefined> {
    try {
      return typeof headers === 'function' ? await headers() : headers;
    } catch (error) {
      onError(error);
      throw error;
    }
  }
  return async (path, body, signal) => {
    const given = await currentHeaders();
    const init = {
      method: 'POST',
      headers: { ...given, ...named, 'content-type': 'application/json' },
      // Send the expected user id: tabs share cookies, so another user may be logged in by now.
      body: JSON.stringify({ ...body, user: user.id }),
      signal: signal ?? null,
    };
    const response = await Promise.resolve((send ?? fetch)(base + path, init)).catch(explainFailure);
    if (response.status === 200) return response;
    throw new ServerError(await problemIn(response));
  };
}

/** Reads the problem details of an error response, or builds them if it has none, such as a proxy's error page. */
async function problemIn(response: Response): Promise<Problem> {
  const { status, statusText, headers } = response;
  const text = await response.text();
  if (headers.get('content-type')?.startsWith('application/problem+json') === true)
    return readWire(JSON.parse(text)) as Problem;
  return { title: statusText, status, code: 'LogRefused', detail: `the answer has the status ${status}` };
}
