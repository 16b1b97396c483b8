import { equalPlain, startTimer } from '../../core/facade.js';
import type { User } from '../../commands/sessions/caller.js';
import { host } from './host.js';
import type { Incoming, RequestHead } from './http/exchange.js';
import { closedError, timedOut } from './http/problems.js';
import { invalidOption } from './limits.js';
import { checkLogin, loginEnded, type Authenticate, type CheckedLogin } from './login.js';
import type { AnyServeOptions } from './options.js';
import type { RequestContext } from './request-context.js';
import type { ServerParts } from './route.js';
import { startBackgroundTimer } from './timer.js';

const REAUTHENTICATE_MS = 60_000;
const RECONNECT_MS = 60_000;

/** Calls the program's `authenticate`: for each request, and again while a stream is open. */
export class Authenticator {
  readonly #authenticate: Authenticate;
  readonly #intervalMs: number;
  readonly #reconnectMs: number;
  readonly #parts: ServerParts;
  /** The reject functions of the calls that are still pending, with the option that was called. */
  readonly #pending = new Map<(error: unknown) => void, string>();

  /** @throws `DefinitionInvalid` */
  constructor(options: AnyServeOptions, parts: ServerParts) {
    const { authenticate, reauthenticateMs = REAUTHENTICATE_MS, reconnectMs = RECONNECT_MS } = options;
    checkInterval('reauthenticateMs', reauthenticateMs);
    checkInterval('reconnectMs', reconnectMs);
    this.#authenticate = authenticate;
    this.#intervalMs = reauthenticateMs;
    this.#reconnectMs = reconnectMs;
    this.#parts = parts;
    parts.draining.addEventListener('abort', () => {
      // Calls of the other options continue, because `run` makes them too.
      for (const [fail, option] of this.#pending) if (option === 'authenticate') fail(closedError());
    });
    parts.closed.addEventListener('abort', () => {
      for (const fail of this.#pending.keys()) fail(closedError());
    });
  }

  /** @throws (rejects) a `ProblemError`, or what `authenticate` throws */
  async loginOf({ head, source }: Incoming): Promise<CheckedLogin> {
    const authenticate = this.#authenticate;
    const found = authenticate(head, source);
    return checkLogin(isPromiseLike(found) ? await this.withinLimit('authenticate', found) : found);
  }

  /** The login for an in-process call on behalf of a user. @param _store the requested store, if there are many */
  loginAs(user: User, _head: RequestHead, _store: string | undefined): Promise<CheckedLogin> {
    return Promise.resolve({ user, expires: Infinity });
  }

  /**
   * Authenticates a stream at intervals, and ends it unless the same user is found. Each stream has its own promise, so
   * `authenticate` runs in the `AsyncLocalStorage` of its request, where a framework may keep the cookies.
   */
  watch(context: RequestContext): void {
    this.#limitLife(context);
    if (this.#intervalMs === Infinity || context.isAborted) return;
    const user = snapshotOf(context.user);
    const check = async (): Promise<void> => {
      const login = await this.loginOf(context.incoming);
      if (context.isAborted) return;
      if (login.user.id !== context.user.id || !equalPlain(snapshotOf(login.user), user))
        throw loginEnded('the user of the login has changed: connect again');
      if (login.store !== context.storeName) throw loginEnded('the store of the login has changed: connect again');
      context.expireAt(login.expires);
      schedule();
    };
    let cancel: () => void;
    const schedule = (): void => {
      const due = new Promise<void>((resolve) => (cancel = startBackgroundTimer(spread(this.#intervalMs), resolve)));
      due.then(check).catch((error: unknown) => context.abort(error));
    };
    schedule();
    context.onAbort(() => cancel());
  }

  /** Middleware runs only once per request, so a stream must connect again to notice a logout there. */
  #limitLife(context: RequestContext): void {
    if (this.#reconnectMs === Infinity) return;
    const end = (): void => context.abort(loginEnded('the stream has reached its longest life: connect again'));
    context.onAbort(startBackgroundTimer(spread(this.#reconnectMs), end));
  }

  /** Waits for the result of the function in an option, for at most `msPerAuthentication`. */
  async withinLimit<A>(option: string, found: PromiseLike<A>): Promise<A> {
    const { limits, onError } = this.#parts;
    let fail!: (error: unknown) => void;
    const failure = new Promise<never>((_, reject) => (fail = reject));
    const cancelTimer = startTimer(limits.msPerAuthentication, () => {
      onError(new Error(`${option} has not returned within ${limits.msPerAuthentication} ms`));
      fail(timedOut(503, limits, 'msPerAuthentication'));
    });
    this.#pending.set(fail, option);
    try {
      return await Promise.race([found, failure]);
    } finally {
      cancelTimer();
      this.#pending.delete(fail);
    }
  }
}

function checkInterval(option: string, ms: unknown): void {
  if (typeof ms !== 'number' || !(ms >= 1))
    throw invalidOption(option, `must be a number from 1, or Infinity, got ${String(ms)}`);
}

export function isPromiseLike<A>(found: A | PromiseLike<A>): found is PromiseLike<A> {
  return typeof (found as Partial<PromiseLike<A>> | undefined)?.then === 'function';
}

/** A random time in the second half of the interval, so that streams which open together are checked apart. */
function spread(intervalMs: number): number {
  const [high, low] = host.randomBytes(2);
  return Math.ceil(intervalMs * (1 - (256 * high! + low!) / 2 ** 17));
}

/** A copy, because a program may change the object that it returns each time. */
function snapshotOf(user: User): User {
  try {
    return structuredClone(user);
  } catch {
    // The user cannot be cloned, as when it contains a function. Keep the original.
    return user;
  }
}
