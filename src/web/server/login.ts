import { isPlainObject, MemoirError, platform } from '../../core/facade.js';
import type { User } from '../../commands/sessions/caller.js';
import type { RequestHead } from './http/exchange.js';
import { ProblemError } from './http/problems.js';

/** The result of `authenticate`: the user who sent a request. */
export interface Login<U extends User = User> {
  readonly user: U;
  /** When the login expires, as a Date or in ms since 1970. The server ends its requests then. Default: never. */
  readonly expires?: Date | number | undefined;
}

/**
 * Finds the user of a request, for example by its cookie or bearer token; undefined or null if there is none. While a
 * stream is open, it is called again with the same arguments: see `reauthenticateMs`.
 *
 * To admit anonymous visitors, return a user for them too. Callers with the same `user.id` share their limits and their
 * command ids.
 *
 * @param source the second argument of the handler; with `nodeHandler`, the request of Node or Express
 */
export type Authenticate<U extends User = User> = (
  request: RequestHead,
  source: unknown,
) => Login<U> | undefined | null | PromiseLike<Login<U> | undefined | null>;

/** Selects requests by their user, or by what `authenticate` has read, such as a cookie. */
export type LoginSelector = (user: User, request: RequestHead, store: string | undefined) => boolean;

export interface CheckedLogin {
  readonly user: User;
  /** `Infinity` if it never expires. */
  readonly expires: number;
  /** With many stores: the result of `storeOf`. */
  readonly store?: string;
  /** The key by which limits are counted, if it is not the user's id. */
  readonly userKey?: string | undefined;
}

/** RFC 9110 requires a challenge with 401. Browsers show no dialog for this one. */
const CHALLENGE = { 'www-authenticate': 'Bearer' };

export function checkLogin(login: Login | undefined | null): CheckedLogin {
  if (login === undefined || login === null) {
    const details = { code: 'TokenInvalid', reason: 'Unauthenticated', detail: 'log in first' } as const;
    throw new ProblemError(401, details, CHALLENGE);
  }
  if (!isUser(login.user)) throw invalidLogin('{ user } with a string or a number as user.id, or undefined');
  const expires = Number(login.expires ?? Infinity);
  if (Number.isNaN(expires)) throw invalidLogin('a Date or milliseconds since 1970 as expires');
  if (expires <= platform.clock()) throw loginExpired();
  return { user: login.user, expires };
}

/** Copies the user for an asynchronous call, because the caller may reuse the object for the next call. */
export function copyOfUser(user: User): User {
  return isPlainObject(user) ? { ...user } : user;
}

export function isUser(user: unknown): boolean {
  const id: unknown = (user as Partial<User> | undefined)?.id;
  return typeof id === 'string' ? id !== '' && id.isWellFormed() : Number.isFinite(id);
}

export function loginExpired(): ProblemError {
  return loginEnded('the login has expired: log in again');
}

/** The 401 for an ended login. `memoir/client` reconnects at once, and asks for a login only if that fails, too. */
export function loginEnded(detail: string): ProblemError {
  return new ProblemError(401, { code: 'TokenInvalid', reason: 'LoginExpired', detail }, CHALLENGE);
}

/** Reads the argument of `disconnect`. @throws `OptionInvalid` */
export function selectorOf(who: unknown): LoginSelector {
  if (typeof who === 'function') return who as LoginSelector;
  if (typeof who === 'string' || typeof who === 'number') return ({ id }) => String(id) === String(who);
  throw new MemoirError('OptionInvalid', `disconnect needs the id of a user or a function, got ${typeof who}`);
}

function invalidLogin(expected: string): MemoirError {
  return new MemoirError('DefinitionInvalid', `authenticate must return ${expected}`, { path: 'authenticate' });
}
