import { deepStrictEqual } from 'node:assert';
import { Agent } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

import type { Measured } from '../harness/measure.js';
import type { Remote } from './remote.js';
import { newestTickets, pagesOf, type NetworkOrder } from './workload.js';

/** More at once would overflow the server's backlog. */
const OPENED_TOGETHER = 100;

/** A sync stream for each user. Updates stay text: real clients would parse them on their own machines. */
class Streams {
  readonly #updates: (readonly [user: number, line: string])[] = [];
  #onUpdate: (() => void) | undefined;

  constructor(readonly subscriptions: readonly object[] = [newestTickets.data]) {}

  async open(server: Remote, clients: number): Promise<this> {
    const agent = new Agent();
    for (let first = 0; first < clients; first += OPENED_TOGETHER) {
      const length = Math.min(OPENED_TOGETHER, clients - first);
      await Promise.all(Array.from({ length }, (_, i) => this.#openOne(server, agent, first + i)));
      await this.take(length);
    }
    return this;
  }

  /** Waits for a number of updates, and returns all that have arrived. */
  async take(count: number): Promise<readonly (readonly [user: number, line: string])[]> {
    await new Promise<void>((resolve) => {
      this.#onUpdate = () => void (this.#updates.length >= count && resolve());
      this.#onUpdate();
    });
    this.#onUpdate = undefined;
    return this.#updates.splice(0);
  }

  async #openOne(server: Remote, agent: Agent, user: number): Promise<void> {
    const request = { subscriptions: this.subscriptions, clients: ['bench'], user };
    let rest = '';
    (await server.post(agent, user, '/sync', request)).on('data', (chunk: string) => {
      const lines = (rest + chunk).split('\n');
      rest = lines.pop()!;
      for (const line of lines) if (!line.startsWith('{"type":"heartbeat"')) this.#updates.push([user, line]);
      this.#onUpdate?.();
    });
  }
}

function ticketsIn(line: string): readonly { readonly id: number; readonly revision: number }[] {
  return (JSON.parse(line) as { readonly put: { readonly tickets: never } }).put.tickets;
}

/** The ms from a write until the last client has it, and the server's processor time for that. */
export async function measureBroadcast(server: Remote, { clients, rows, repeats }: NetworkOrder): Promise<Measured> {
  const streams = await new Streams().open(server, clients);
  const series = { reach: [] as number[], 'reach.cpu': [] as number[] };
  for (let revision = 1; revision <= repeats; revision++) {
    const [cpu, begin] = [await server.ask('cpu'), performance.now()];
    const [updates] = await Promise.all([streams.take(clients), server.ask('revise', [rows - 1])]);
    series.reach.push(performance.now() - begin);
    series['reach.cpu'].push((await server.ask('cpu')) - cpu);
    const reached = updates.filter(([, line]) => ticketsIn(line)[0]!.revision === revision).map(([user]) => user);
    deepStrictEqual(new Set(reached).size, clients, 'a client has missed the change');
  }
  return { figures: {}, series };
}

/** The server's µs for a write that concerns one user, with sending it. The users take turns. */
export async function measureUsers(server: Remote, { clients, batches, repeats }: NetworkOrder): Promise<Measured> {
  const streams = await new Streams().open(server, clients);
  const write: number[] = [];
  for (let round = 0; round <= repeats; round++) {
    const ids = Array.from({ length: batches }, (_, i) => (round * batches + i) % clients);
    const [updates, ms] = await Promise.all([streams.take(batches), server.ask('revise', ids)]);
    if (round > 0) write.push((ms * 1000) / batches);
    const right = updates.filter(([user, line]) => ticketsIn(line).every(({ id }) => id === user));
    deepStrictEqual([right.length, updates.length], [batches, batches], 'a write has reached another user');
  }
  return { figures: {}, series: { write } };
}

/** The server's kB for a client with its own rows. It waits for a heartbeat, which empties the cache of rows. */
export async function measureMemory(server: Remote, order: NetworkOrder): Promise<Measured> {
  // The store encodes its first batch in idle time, and that memory is not for clients.
  await sleep(order.budget);
  const before = await server.ask('memory');
  await new Streams(pagesOf(order)).open(server, order.clients);
  await sleep(order.budget);
  return { figures: { kB: ((await server.ask('memory')) - before) / order.clients / 1000 } };
}
