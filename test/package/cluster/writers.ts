import { setTimeout as sleep } from 'node:timers/promises';

import { expect, onTestFinished } from 'vitest';

import { ENTRIES_KEPT, until, type Cluster } from './cluster.js';

/** A command takes up to five entries, with its timer and its effect. */
const COMMANDS_PER_STEP = ENTRIES_KEPT / 5;
const PAUSE_MS = 50;

const REFUSED = ['LogRefused', 'StoreClosed', 'Unwanted'];
const UNKNOWN = ['OutcomeUnknown', 'Ended'];

/** Write to all nodes, and keep what became of each command. */
export class Writers {
  /** By the id of the row: `acknowledged`, or the code of the error. */
  readonly outcomes = new Map<string, string>();
  readonly #cluster: Cluster;
  readonly #running: Promise<unknown>;
  #sent = 0;
  #limit = 0;
  #isStopped = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    const client = cluster.connect();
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
   * Runs a step while commands are sent. Their number is limited until all nodes have caught up, so that one which
   * takes long to start on a busy machine still finds its entries in the log.
   */
  async during(step: () => Promise<void>): Promise<void> {
    await this.#untilMore();
    await step();
    await this.#cluster.all('rows');
    await this.#untilMore();
  }

  idsWith(...outcomes: readonly string[]): string[] {
    return [...this.outcomes].filter(([, outcome]) => outcomes.includes(outcome)).map(([id]) => id);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** Checks the rows against the answers that the writers have got, and resolves with the jobs. */
  async checkRows() {
    const all = await this.#cluster.all('rows');
    const { jobs, notes } = all[0]!;
    for (const rows of all) expect(rows).toEqual({ jobs, notes });
    const stored = new Set([...jobs, ...notes].map(({ id }) => id));
    expect([...jobs, ...notes].filter(({ runs }) => runs !== 1)).toEqual([]);
    expect(this.idsWith('acknowledged').filter((id) => !stored.has(id))).toEqual([]);
    expect(this.idsWith(...REFUSED).filter((id) => stored.has(id))).toEqual([]);
    // A client repeats a command until it has an answer.
    for (const [id, outcome] of this.outcomes)
      expect(outcome).toBeOneOf(id.startsWith('client') ? ['acknowledged'] : ['acknowledged', ...REFUSED, ...UNKNOWN]);
    return jobs;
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
