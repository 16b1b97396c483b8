import { backoffMs, detached, type Backoff } from '../../../core/facade.js';
import { HEARTBEAT_MS } from '../../protocol/sync.js';
import type { Problem } from '../../protocol/problem.js';
import type { ClientStatus } from '../client-types.js';
import { needOf, ServerError, URL_INVALID } from './transport.js';

const BACKOFF: Backoff = { firstMs: 100, maxMs: 10_000, jitter: 'equal' };

/** A connection that is silent for this long counts as lost: after a sleep, nothing else reports that. */
export const SILENCE_MS_MAX = 2.5 * HEARTBEAT_MS;

/** How long a request that is too new for the server waits for a deploy, in ms. */
export const DEPLOY_MS = 600_000;

/** One attempt at a request. */
export interface Attempt {
  readonly signal: AbortSignal;
  /** Call when bytes have arrived. */
  readonly heard: () => void;
  /** Call after a successful response, to reset the backoff. */
  readonly succeeded: () => void;
}

/** Runs requests one after the other, and waits after each that fails. */
export class RetryLoop {
  /** Why the last attempt has failed, if the server has said so. */
  problem: Problem | undefined;
  #failures = 0;
  #refusedLogins = 0;
  /** When the server first refused a request as too new since the last success. */
  #tooNewSince: number | undefined;
  readonly #request: (attempt: Attempt) => Promise<boolean>;
  readonly #onProblem: () => void;
  #controller: AbortController | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #phase: 'stopped' | 'idle' | 'running' | 'waiting' = 'stopped';
  #hasWork = false;

  /**
   * @param request returns true if it is to be called again
   * @param onProblem is called after each failure, and when a problem has gone without a success
   */
  constructor(request: (attempt: Attempt) => Promise<boolean>, onProblem = (): void => {}) {
    this.#request = request;
    this.#onProblem = onProblem;
  }

  /** What the user has to do about `problem`. */
  get needs(): ClientStatus['needs'] {
    const isRolledBack = this.problem?.reason === 'ClientTooNew' && Date.now() - this.#tooNewSince! >= DEPLOY_MS;
    return isRolledBack ? 'reload' : needOf(this.problem);
  }

  /** Gives up the present attempt or wait, and makes a new attempt. */
  restart(): void {
    this.stop();
    void detached(() => this.#run());
  }

  /** Call when there is new work. */
  wake(): void {
    this.#hasWork = true;
    if (this.#phase === 'idle') this.restart();
  }

  /** Call when the network is back. It does not end a wait that the server has asked for. */
  hurry(): void {
    if (this.#phase === 'waiting' && this.problem?.retryAfter === undefined) this.restart();
  }

  stop(): void {
    this.#phase = 'stopped';
    clearTimeout(this.#timer);
    this.#controller?.abort();
    this.#controller = undefined;
  }

  /** Gives up the present attempt, and makes a new one after a wait. */
  fail(error: unknown): void {
    const problem = error instanceof ServerError ? error.problem : undefined;
    // A token has expired, and the next request may have a new one.
    if (problem?.status === 401 && this.#refusedLogins++ === 0) return this.restart();
    this.stop();
    this.#phase = 'waiting';
    this.problem = problem;
    if (problem?.reason === 'ClientTooNew') this.#tooNewSince ??= Date.now();
    const ms = backoffMs(BACKOFF, this.#failures++);
    if (problem !== URL_INVALID) this.#after(Math.max(ms, 1000 * (problem?.retryAfter ?? 0)), () => this.restart());
    this.#onProblem();
  }

  async #run(): Promise<void> {
    const controller = (this.#controller = new AbortController());
    this.#phase = 'running';
    this.#hasWork = true;
    const isCurrent = (): boolean => this.#controller === controller;
    const heard = (): void => void (isCurrent() && this.#after(SILENCE_MS_MAX, () => this.fail(undefined)));
    const succeeded = (): void => {
      this.#failures = this.#refusedLogins = 0;
      this.problem = this.#tooNewSince = undefined;
    };
    try {
      // Wait one microtask, so that calls in the same tick share a request.
      await Promise.resolve();
      while (isCurrent() && this.#hasWork) {
        this.#hasWork = false;
        heard();
        if (await this.#request({ signal: controller.signal, heard, succeeded })) this.#hasWork = true;
      }
    } catch (error) {
      if (isCurrent()) this.fail(error);
    }
    if (!isCurrent()) return;
    clearTimeout(this.#timer);
    this.#phase = 'idle';
    // The work may have become needless, for example because another tab has done it.
    const hadProblem = this.problem !== undefined;
    succeeded();
    if (hadProblem) this.#onProblem();
  }

  #after(ms: number, act: () => void): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(act, ms);
  }
}
