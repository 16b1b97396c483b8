import { setTimeout as sleep } from 'node:timers/promises';

import { connect } from 'memoir/client';
import { expect, onTestFinished } from 'vitest';

import { ENTRIES_KEPT, until, type Cluster } from './cluster.js';
import { noteCommands, v1 } from './releases.js';

/** A command takes up to five entries, with its timer, its effect and the digests. */
const COMMANDS_PER_STEP = ENTRIES_KEPT / 5;
const PAUSE_MS = 50;

/** A client of the first release. Like a load balancer, it sends each request to the next node that is open. */
export function clientOf(cluster: Cluster) {
  let requests = 0;
  const client = connect({
    url: cluster.url('a'),
    tables: { notes: v1.tables.notes },
    commands: noteCommands,
    user: { id: 'ada' },
    fetch(url, init) {
      const ids = [...cluster.nodes.keys()];
      return fetch((url as string).replace(cluster.url('a'), cluster.url(ids[requests++ % ids.length]!)), init);
    },
    onError: () => undefined,
  });
  onTestFinished(() => client.close());
  return client;
}

/** Write to all nodes, and keep what became of each command. */
export class Writers {
  /** By the id of the row: `acknowledged`, or the code of the error. */
  readonly outcomes = new Map<string, string>();
  readonly #running: Promise<unknown>;
  #sent = 0;
  #limit = 0;
  #isStopped = false;

  constructor(cluster: Cluster) {
    const client = clientOf(cluster);
    const anyNode = () => [...cluster.nodes.values()][Math.floor(Math.random() * cluster.nodes.size)]!;
    this.#running = Promise.all([
      this.#repeat('patient', (id) => anyNode().call('add', id, 60_000)),
      // Gives up during an election.
      this.#repeat('hasty', (id) => anyNode().call('add', id, 150)),
      this.#repeat('unwanted', (id) => anyNode().call('run', 'reject', id)),
      this.#repeat('client', (id) => client.run('note', id)),
    ]);
    onTestFinished(() => void (this.#isStopped = true));
  }

  /**
   * Runs a step while commands are sent, and waits for some more. Their number is limited, so that a node which takes
   * long to start on a busy machine still finds its entries in the log.
   */
  async during<A>(step: () => Promise<A>): Promise<A> {
    await this.#untilMore();
    const result = await step();
    await this.#untilMore();
    return result;
  }

  idsWith(...outcomes: readonly string[]): string[] {
    return [...this.outcomes].filter(([, outcome]) => outcomes.includes(outcome)).map(([id]) => id);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  #untilMore(): Promise<void> {
    const before = this.idsWith('acknowledged').length;
    return until(() => {
      this.#limit = this.#sent + COMMANDS_PER_STEP;
      expect(this.idsWith('acknowledged').length).toBeGreaterThan(before + 5);
    });
  }

  async #repeat(name: string, write: (id: string) => Promise<unknown>): Promise<void> {
    for (; !this.#isStopped; await sleep(PAUSE_MS)) {
      if (this.#sent >= this.#limit) continue;
      const id = `${name} ${++this.#sent}`;
      const outcome = await write(id).then(
        () => 'acknowledged',
        (error: unknown) => (error as { readonly code: string }).code,
      );
      this.outcomes.set(id, outcome);
    }
  }
}
