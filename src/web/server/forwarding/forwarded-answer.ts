// Checks the answer to a request that was forwarded to the owner of a store.
//
// Invariant: an answer counts only if it identifies itself as coming from a memoir handler. Status and content type
// prove nothing, since a gateway or another program can send any. Every other answer is a failure to forward.

import type { Problem } from '../../protocol/problem.js';
import type { Reply } from '../http/exchange.js';
import { NO_SUCH_PATH } from '../router.js';

/** How often a request to one of many stores has been forwarded. A handler marks its answer with the same header. */
export const HOPS = 'memoir-hops';

/** The headers of an answer that are passed back. Cookies are set by the process that the user has reached. */
export const RETURNED_HEADERS = ['content-type', 'retry-after', 'www-authenticate'];

/** The time in which another process must answer, in ms. Commands are then sent again, and take effect once. */
export const ANSWER_MS = 10_000;

/**
 * Whether an answer has the mark of a handler, or a body that a handler sends for `POST commands`. Handlers of a single
 * store set no mark.
 *
 * @param body omit it if the answer may be a stream
 */
export function isFromHandler(status: number, headers: object, body?: string): boolean {
  if (HOPS in headers) return true;
  const json = membersOf(body);
  if (status === 200) return Array.isArray(json['outcomes']) || (json['status'] === 'accepted' && 'position' in json);
  // Other programs send problems as in RFC 9457, too, but with a `type` or without a `code`.
  return json['status'] === status && 'title' in json && typeof json['code'] === 'string' && !('type' in json);
}

function membersOf(body = '{}'): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(body)) as Record<string, unknown>;
  } catch {
    return {};
  }
}

/** The problem in the answer of a handler, if any. @throws if it shows that the address has a wrong path */
export function problemIn({ status, headers, body }: Reply): Problem | undefined {
  const isProblem = headers['content-type']?.startsWith('application/problem+json') === true;
  if (!isProblem || typeof body !== 'string') return undefined;
  const problem = JSON.parse(body) as Problem;
  if (status === 404 && problem.detail?.startsWith(NO_SUCH_PATH) === true) throw new Error(problem.detail);
  return problem;
}

export function foreignAnswerError(status: number): Error {
  return new Error(`the answer ${status} is not from a handler of memoir`);
}

export function noAnswerError(): Error {
  return new Error(`no answer within ${ANSWER_MS} ms`);
}
