import type { Answers } from '../answers.js';
import { whenReleased } from './press.js';

export type RequestValues = Readonly<Record<string, string | number | boolean | undefined>>;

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
  const response = await fetch(`./${name}?${search}`, name === 'undo' ? writes : { signal });
  const type = response.headers.get('content-type') ?? '';
  if (type.startsWith('text/plain')) throw new Error(await response.text());
  // A response that is not JSON comes from something in front of the inspector, such as a login page.
  if (type !== 'application/json') throw new Error('Something else has answered. Load the page again.');
  const answer = (await response.json()) as Answers[N] | { readonly error: string };
  await whenReleased();
  if (!response.ok) throw new Error((answer as { readonly error: string }).error);
  return answer as Answers[N];
}

/** It should end early once `isStale` returns true. */
type Task = (isStale: () => boolean) => Promise<void>;

/**
 * Runs one task at a time. Of those that arrive in the meantime, only the newest is run, so that a slider can be
 * dragged.
 */
export class Newest {
  #next: Task | undefined;
  #refresh: Task | undefined;
  #isRunning = false;
  readonly #onError: (error: unknown) => void;

  constructor(onError: (error: unknown) => void) {
    this.#onError = onError;
  }

  /** For what the user has asked for. It makes the running task stale. */
  run(task: Task): void {
    this.#next = task;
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
      await task(isStale).catch(this.#onError);
      if (isRefresh && isStale()) this.#refresh ??= task;
    }
    this.#isRunning = false;
  }
}
