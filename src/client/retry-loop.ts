import { HEARTBEAT_MS } from '../protocol/sync.js';
import type { Problem } from '../protocol/problem.js';
import { ServerError } from './transport.js';

/** The wait after the first failure, in ms. It doubles with each further one, up to the maximum. */
const FIRST_WAIT_MS = 100;
const WAIT_MS_MAX = 10_000;

/** A connection that is silent for this long counts as lost: after a sleep, nothing else reports that. */
const SILENCE_MS_MAX = 2.5 * HEARTBEAT_MS;

/** One use of the network. */
export interface Attempt {
  readonly signal: AbortSignal;
  /** Call when bytes have arrived. */
  readonly heard: () => void;
  /** Call when an answer of the server was of use. */
  readonly succeeded: () => void;
}

/** Runs requests one after the other, and waits after each that fails. */
export class RetryLoop {
  /** Why the last attempt has failed, if the server has said so. */
  problem: Problem | undefined;
  #failures = 0;
  readonly #request: (attempt: Attempt) => Promise<boolean>;
  readonly #onFailure: (error: unknown) => void;
  #controller: AbortController | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #phase: 'stopped' | 'idle' | 'running' | 'waiting' = 'stopped';
  #hasWork = false;

  /** @param request returns false if there was nothing to do */
  constructor(request: (attempt: Attempt) => Promise<boolean>, onFailure: (error: unknown) => void) {
    this.#request = request;
    this.#onFailure = onFailure;
  }

  /** Gives up the present attempt or wait, and makes a new attempt. */
  restart(): void {
    this.stop();
    void this.#run();
  }

  /** Call when the running request is out of date. */
  renew(): void {
    if (this.#phase === 'running') this.restart();
  }

  /** Call when there is new work. */
  wake(): void {
    this.#hasWork = true;
    if (this.#phase === 'idle') this.restart();
  }

  stop(): void {
    this.#phase = 'stopped';
    clearTimeout(this.#timer);
    this.#controller?.abort();
    this.#controller = undefined;
  }

  async #run(): Promise<void> {
    const controller = (this.#controller = new AbortController());
    this.#phase = 'running';
    this.#hasWork = true;
    const isCurrent = (): boolean => this.#controller === controller;
    const heard = (): void => this.#after(SILENCE_MS_MAX, () => controller.abort());
    const succeeded = (): void => {
      this.#failures = 0;
      this.problem = undefined;
    };
    try {
      // Calls of the same turn share a request.
      await Promise.resolve();
      while (isCurrent() && this.#hasWork) {
        this.#hasWork = false;
        heard();
        if (await this.#request({ signal: controller.signal, heard, succeeded })) this.#hasWork = true;
      }
      if (!isCurrent()) return;
      clearTimeout(this.#timer);
      this.#phase = 'idle';
    } catch (error) {
      if (!isCurrent()) return;
      controller.abort();
      this.#phase = 'waiting';
      this.problem = error instanceof ServerError ? error.problem : undefined;
      // The random part keeps the clients of a restarted server from coming back together.
      const ms = Math.min(WAIT_MS_MAX, FIRST_WAIT_MS * 2 ** this.#failures++) * (0.5 + Math.random() / 2);
      this.#after(Math.max(ms, 1000 * (this.problem?.retryAfter ?? 0)), () => this.restart());
      this.#onFailure(error);
    }
  }

  #after(ms: number, act: () => void): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(act, ms);
  }
}
