import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';

import { expect, vi } from 'vitest';

export const PATIENCE = { timeout: 180_000, interval: 100 };
export const TOKEN = randomUUID();
export const HEADERS = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' };

/** Writers and a reader on keep-alive connections. They repeat a request that gets 503 or no answer. */
export class Clients {
  /** The titles of the acknowledged tasks. */
  readonly added: string[] = [];
  readonly completed: string[] = [];
  /** What a client that does not retry would have seen as a failure. */
  readonly retried: string[] = [];
  readonly failures: unknown[] = [];
  readonly #url: string;
  #loops: readonly Promise<void>[] = [];
  #isStopped = false;

  constructor(url: string) {
    this.#url = url;
  }

  /** @param path what the reader requests */
  start(path = '/points'): void {
    const write = async () => this.#complete(await this.add());
    this.#loops = [write, write, write, () => this.request(path)].map((step) => this.#repeat(step));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  /** Waits until each writer can have had another turn. */
  async moreWrites(): Promise<void> {
    const wanted = this.completed.length + 6;
    await vi.waitUntil(() => this.completed.length >= wanted || this.failures.length > 0, PATIENCE);
    expect(this.failures).toEqual([]);
  }

  /** Returns the task's id. */
  async add(): Promise<string> {
    const title = randomUUID();
    const { value } = await this.#run('add', { title });
    this.added.push(title);
    return value;
  }

  async request<T>(path: string, body?: object): Promise<T> {
    const init = { headers: HEADERS, ...(body && { method: 'POST', body: JSON.stringify(body) }) };
    for (;;) {
      const { status, text } = await fetch(this.#url + path, init)
        .then(async (response) => ({ status: response.status, text: await response.text() }))
        .catch((error: Error) => ({ status: undefined, text: String(error.cause) }));
      if (status === 200) return JSON.parse(text) as T;
      const failure = `${path}: ${status} ${text}`;
      if (this.#isStopped || (status !== undefined && status !== 503)) throw new Error(failure);
      this.retried.push(failure);
      await sleep(50);
    }
  }

  /** If this command ran twice, it would be rejected. */
  async #complete(id: string): Promise<void> {
    await this.#run('complete', { id });
    this.completed.push(id);
  }

  #run(name: string, input: object): Promise<{ value: string }> {
    return this.request('/commands', { id: randomUUID(), name, input });
  }

  async #repeat(step: () => Promise<unknown>): Promise<void> {
    while (!this.#isStopped) {
      await step().catch((error: unknown) => this.failures.push(error));
      await sleep(150); // stays below the server's limit of requests per second
    }
  }
}
