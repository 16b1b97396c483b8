import type { Answers } from '../answers.js';
import { whenReleased } from './press.js';

export type RequestValues = Readonly<Record<string, string | number | boolean | undefined>>;

/** The time after which a load that got no answer is tried again, in ms. */
const RETRY_MS = 2000;

/** The time after which the page says that it is loading, in ms. On a stalled network, no error comes for minutes. */
const SLOW_MS = 500;

/** The same for a refresh. It is longer, so that a table which takes a while to search does not flicker. */
const SLOW_REFRESH_MS = 2000;

/** The loaders whose tasks are slow. */
const slow = new Set<Newest>();

/** The network or the program is down. */
export class NoAnswer extends Error {
  override readonly message = 'The program does not answer.';
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Sends a request to the inspector's server. Undefined, empty and false parameters are left out. */
export async function ask<N extends keyof Answers>(
  name: N,
  values: RequestValues = {},
  signal: AbortSignal | null = null,
): Promise<Answers[N]> {
  const search = new URLSearchParams();
  for (const [key, value] of Object.entries(values))
    if (value !== undefined && value !== '' && value !== false) search.set(key, value === true ? '1' : String(value));
  const writes = { method: 'POST', headers: { 'x-memoir-inspector': '1' } };
  const response = await fetch(`./${name}?${search}`, name === 'undo' ? writes : { signal }).catch(rethrow);
  const type = response.headers.get('content-type') ?? '';
  if (type.startsWith('text/plain')) throw new Error(await response.text());
  // A response that is not JSON comes from something in front of the inspector, such as a login page.
  if (type !== 'application/json') throw new Error('Something else has answered. Load the page again.');
  const answer = (await response.json().catch(rethrow)) as Answers[N] | { readonly error: string };
  await whenReleased();
  if (!response.ok) throw new Error((answer as { readonly error: string }).error);
  return answer as Answers[N];
}

/** `fetch` reports a failed connection as a TypeError. */
function rethrow(error: unknown): never {
  throw error instanceof TypeError ? new NoAnswer() : error;
}

/** Hides the content of each part that waits for an answer, until the answer is there. */
export function hideOldAnswers(): void {
  for (const element of document.querySelectorAll('.waiting')) element.classList.add('invalid');
}

/** It should end early once `isStale` returns true. */
type Task = (isStale: () => boolean) => Promise<void>;

/**
 * Runs one task at a time. Of those that arrive in the meantime, only the newest is run, so that a slider can be
 * dragged. A task that gets no answer is tried again, until another task replaces it.
 */
export class Newest {
  #next: Task | undefined;
  #refresh: Task | undefined;
  #isRunning = false;
  #retry: ReturnType<typeof setTimeout> | undefined;
  /** Set until the user has what they have asked for. */
  #slowness: ReturnType<typeof setTimeout> | undefined;
  readonly #onError: (error: unknown) => void;
  readonly #element: HTMLElement | undefined;

  /** @param element shows the answers, and is dimmed while a task is slow */
  constructor(onError: (error: unknown) => void, element?: HTMLElement) {
    this.#onError = onError;
    this.#element = element;
  }

  /** For what the user has asked for. It makes the running task stale. */
  run(task: Task): void {
    this.#next = task;
    this.#element?.classList.add('waiting');
    this.#slowness ??= setTimeout(() => this.#showSlow(true), SLOW_MS);
    if (!this.#isRunning) void this.#runAll();
  }

  /** For new batches. It runs after all other tasks, and makes none stale, so even a slow refresh finishes. */
  refresh(task: Task): void {
    this.#refresh = task;
    if (!this.#isRunning) void this.#runAll();
  }

  cancel(): void {
    this.run(() => {
      this.#refresh = undefined;
      return Promise.resolve();
    });
  }

  async #runAll(): Promise<void> {
    this.#isRunning = true;
    const isStale = (): boolean => this.#next !== undefined;
    for (let task; (task = this.#next ?? this.#refresh) !== undefined;) {
      const isRefresh = task === this.#refresh;
      if (isRefresh) this.#refresh = undefined;
      else this.#next = undefined;
      const slowness = isRefresh ? setTimeout(() => this.#showSlow(true), SLOW_REFRESH_MS) : undefined;
      await this.#attempt(task, isStale);
      clearTimeout(slowness);
      if (isRefresh && isStale()) this.#refresh ??= task;
      this.endWait();
    }
    this.#isRunning = false;
  }

  /** Says that the running task has replaced the old answer. A search calls it when it shows a partial result. */
  endWait(): void {
    if (this.#next !== undefined) return;
    this.#element?.classList.remove('waiting', 'invalid');
    clearTimeout(this.#slowness);
    this.#slowness = undefined;
    if (slow.has(this)) this.#showSlow(false);
  }

  #showSlow(isSlow: boolean): void {
    if (isSlow) slow.add(this);
    else slow.delete(this);
    this.#element?.classList.toggle('slow', isSlow);
    document.body.classList.toggle('loading', slow.size > 0);
  }

  async #attempt(task: Task, isStale: () => boolean): Promise<void> {
    clearTimeout(this.#retry);
    try {
      await task(isStale);
    } catch (error) {
      if (error instanceof NoAnswer) this.#retry = setTimeout(() => this.refresh(task), RETRY_MS);
      this.#onError(error);
    }
  }
}
