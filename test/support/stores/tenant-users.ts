import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';

import { onTestFinished } from 'vitest';

import { connect } from '../../../src/entries/client.js';
import { queryOn } from '../../../src/entries/query.js';
import type { TestRandom } from '../random/test-random.js';
import { commands, tables } from './tenant-workload.js';

/** Sends a command once. Unlike a client, this hides no failure by trying again. */
export async function sendOnce(url: string, team: string, name: string, input: unknown): Promise<void> {
  const response = await fetch(`${url}/commands`, {
    method: 'POST',
    headers: { team, 'content-type': 'application/json' },
    body: JSON.stringify({ id: randomUUID(), name, input }),
  });
  const text = await response.text();
  if (!response.ok) throw new Error(`a command for ${team} has failed: ${text}`);
}

/** The users of one store: a client that writes all the time, and one that only watches. */
export class TenantUsers {
  readonly acknowledged: string[] = [];
  /** Errors, and rows that no client may ever show. */
  readonly faults: unknown[] = [];
  /** The ids that each client shows. */
  readonly shown: (readonly string[])[] = [];
  readonly #writing: Promise<unknown>;
  #isStopped = false;
  #count = 0;

  /** @param route chooses the process for a request, as a load balancer does */
  constructor(
    readonly store: string,
    readonly route: () => string,
    random: TestRandom,
  ) {
    const writer = this.#connect(0);
    this.#connect(1);
    const write = async (): Promise<void> => {
      while (!this.#isStopped) {
        const start = performance.now();
        await Promise.all(Array.from({ length: random.between(1, 3) }, () => this.#add((id) => writer.run('add', id))));
        // A busy machine gets less load.
        await sleep(random.below(300) + Math.min(2000, 3 * (performance.now() - start)));
      }
    };
    this.#writing = write().catch((error: unknown) => this.faults.push(error));
  }

  /** Writes without a client. */
  addOnce(): Promise<void> {
    return this.#add((id) => sendOnce(this.route(), this.store, 'add', id));
  }

  async stopWriting(): Promise<void> {
    this.#isStopped = true;
    await this.#writing;
  }

  async #add(send: (id: string) => Promise<unknown>): Promise<void> {
    const id = `${this.store}/${this.#count++}`;
    await send(id);
    this.acknowledged.push(id);
  }

  #connect(index: number) {
    const { store, faults } = this;
    const onError = (error: unknown) => void faults.push(error);
    const client = connect({
      url: '/',
      fetch: (path, init) => fetch(this.route() + path, init),
      store,
      tables,
      commands,
      user: { id: 'ada' },
      headers: { team: store },
      onError,
    });
    onTestFinished(() => client.close());
    client.live(queryOn(tables)('notes')).subscribe({
      next: ({ value }) => {
        faults.push(...value.filter(({ id, runs }) => runs !== 1 || !id.startsWith(`${store}/`)));
        this.shown[index] = value.map(({ id }) => id);
      },
      error: onError,
    });
    return client;
  }
}
