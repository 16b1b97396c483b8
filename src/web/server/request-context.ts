import { platform, type Steps } from '../../core/facade.js';
import type { User } from '../../commands/sessions/caller.js';
import { STORE_HEADER } from '../protocol/store-header.js';
import type { Incoming } from './http/exchange.js';
import { readJson } from './http/json-body.js';
import { badRequest, ProblemError } from './http/problems.js';
import type { ReceivedBody } from './http/request-body.js';
import type { Limits } from './limits.js';
import { loginExpired, type CheckedLogin } from './login.js';
import type { Charge, MemoryAccount } from './resources/memory-account.js';
import type { Scheduler } from './resources/scheduler.js';
import { unnamedStoreError } from './tenants/store-problems.js';
import { startBackgroundTimer } from './timer.js';

export interface RequestParts {
  readonly limits: Limits;
  readonly scheduler: Scheduler;
  readonly memory: MemoryAccount;
}

/** An authenticated request, as a route gets it. */
export class RequestContext {
  readonly user: User;
  /** The key for per-user limits. With many stores, it can differ from the user's id within a store. */
  readonly userId: string;
  /** Undefined unless the handler serves many stores. */
  readonly storeName: string | undefined;
  /** The body, if it was read before the route began. */
  received: ReceivedBody | undefined;
  /** Called when a command starts. The command keeps running even if the request aborts. */
  onCommand: ((running: Promise<unknown>) => void) | undefined;
  readonly limits: Limits;
  readonly #parts: RequestParts;
  #expires = Infinity;
  #cancelTimer: (() => void) | undefined;
  /** Set when the request aborts. */
  #end: { readonly reason: unknown } | undefined;
  /** Created lazily: a small command never needs it, and creating it would take much of that command's time. */
  #controller: AbortController | undefined;
  #listeners: readonly ((reason: unknown) => void)[] = [];
  #charges: readonly Charge[] = [];

  /** @param params the values for the placeholders in the route's path */
  constructor(
    readonly incoming: Incoming,
    readonly params: Readonly<Record<string, string>>,
    parts: RequestParts,
    login: CheckedLogin,
  ) {
    this.#parts = parts;
    this.limits = parts.limits;
    this.user = login.user;
    this.userId = login.userKey ?? String(login.user.id);
    this.storeName = login.store;
    this.expireAt(login.expires);
    incoming.onDisconnect(() => this.abort());
  }

  /** When the login ends, in milliseconds since 1970; `Infinity` if it never does. */
  get expires(): number {
    return this.#expires;
  }

  /** The parameters in the URL. */
  get query(): URLSearchParams {
    const { target } = this.incoming;
    return new URLSearchParams(target.includes('?') ? target.slice(target.indexOf('?')) : '');
  }

  /** The body, as `JSON.parse` returns it: pass the parts that are values to `fromWire`. */
  json(): Promise<unknown> {
    return readJson(this);
  }

  /**
   * Aborts when the work for the request is over: the answer is complete, the client has gone, the login has ended,
   * the server closes, or a limit is exceeded. In the last three cases, the reason is a `ProblemError`.
   */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#end !== undefined) this.#controller.abort(this.#end.reason);
    }
    return this.#controller.signal;
  }

  get isAborted(): boolean {
    return this.#end !== undefined;
  }

  /** Call after a wait, before anything runs for the user. @throws the reason if the request has aborted */
  check(): void {
    // Check the login's expiry here, too, since its timer can fire late.
    if (this.#expires !== Infinity && this.#expires <= platform.clock()) this.abort(loginExpired());
    if (this.isAborted) this.signal.throwIfAborted();
  }

  /**
   * Calls the listener after those of `signal`, or at once if the request has aborted. It gets what `abort` got.
   *
   * @returns a function that removes it
   */
  onAbort(listener: (reason: unknown) => void): () => void {
    if (this.#end === undefined) this.#listeners = [...this.#listeners, listener];
    else listener(this.#end.reason);
    return () => void (this.#listeners = this.#listeners.filter((other) => other !== listener));
  }

  /** Sets the time at which the login ends, in milliseconds since 1970. */
  expireAt(expires: number): void {
    if (expires === this.#expires) return;
    this.#expires = expires;
    this.#cancelTimer?.();
    this.#cancelTimer = startBackgroundTimer(expires - platform.clock(), () => this.abort(loginExpired()));
  }

  /** Runs a job in the turns of the user, after the user's earlier ones. It ends if the request aborts. */
  run<A>(steps: Steps<A>): Promise<A> {
    return this.#parts.scheduler.run(this.userId, steps, this.signal);
  }

  /**
   * Creates an empty memory charge, held until released or the request aborts. Exceeding a limit aborts the request.
   */
  charge(): Charge {
    const charge = this.#parts.memory.charge();
    if (this.isAborted) return charge;
    this.#charges = [...this.#charges.filter(({ isHeld }) => isHeld), charge];
    return charge.share(this);
  }

  /**
   * Refuses a request that was made for another user than the one who is logged in. With many stores, it also refuses
   * memoir's client without the option `store`. A name in the path is not enough: the client's storage is not kept by
   * path, so tabs of different stores would share one queue.
   */
  checkCaller(id: unknown, isClient: boolean): void {
    if (isClient && this.storeName !== undefined && this.incoming.header(STORE_HEADER) === undefined)
      throw unnamedStoreError();
    if (id === undefined) return;
    if (typeof id !== 'string' && typeof id !== 'number') throw badRequest('user', 'must be the id of a user');
    if (String(id) === String(this.user.id)) return;
    const detail = 'the request is that of another user than the one who is logged in';
    throw new ProblemError(409, { code: 'Conflict', reason: 'UserChanged', detail, path: 'user' });
  }

  /** Ends the answer, and tells the client the reason if there is one. */
  abort(reason?: unknown): void {
    if (this.isAborted) return;
    this.#end = { reason };
    this.#cancelTimer?.();
    this.#controller?.abort(reason);
    for (const charge of this.#charges) charge.release();
    for (const listener of this.#listeners) listener(reason);
  }
}
