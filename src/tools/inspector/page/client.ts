import type { Answers } from '../answers.js';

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
  if (!response.ok) throw new Error((answer as { readonly error: string }).error);
  return answer as Answers[N];
}

/**
 * Runs one task at a time. Of those that arrive in the meantime, only the newest is run, so that a slider can be
 * dragged.
 */
export class Newest {
  #next: ((isStale: () => boolean) => Promise<void>) | undefined;
  #isRunning = false;
  readonly #onError: (error: unknown) => void;

  constructor(onError: (error: unknown) => void) {
    this.#onError = onError;
  }

  /** @param task should end early once `isStale` returns true */
  run(task: (isStale: () => boolean) => Promise<void>): void {
    this.#next = task;
    if (!this.#isRunning) void this.#runAll();
  }

  async #runAll(): Promise<void> {
    this.#isRunning = true;
    for (let task = this.#next; task !== undefined; task = this.#next) {
      this.#next = undefined;
      await task(() => this.#next !== undefined).catch(this.#onError);
    }
    this.#isRunning = false;
  }
}
