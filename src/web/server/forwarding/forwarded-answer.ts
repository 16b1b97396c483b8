import type { Problem } from '../../protocol/problem.js';
import type { Reply } from '../http/exchange.js';
import { NO_SUCH_PATH } from '../router.js';

/** The headers of an answer that are passed back. Cookies are set by the process that the user has reached. */
export const RETURNED_HEADERS = ['content-type', 'retry-after', 'www-authenticate'];

/** The time in which another process must answer, in ms. Commands are then sent again, and take effect once. */
export const ANSWER_MS = 10_000;

/** The problem in the answer of another process, if any. @throws if it shows that the address has a wrong path */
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
