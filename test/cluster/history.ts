import { setTimeout as sleep } from 'node:timers/promises';

import { expect, onTestFinished } from 'vitest';

import { linearizable, type Operation } from '../../src/tools/testing/linearizability.js';
import { FOUNDERS, until, type Cluster } from './cluster.js';

type Kind = 'increment' | 'node.read' | 'node.store';

interface Call {
  readonly kind: Kind | 'restore';
  readonly node: string;
  readonly key: string;
}

/** The callers on each node. Two of a kind can share a request. */
const CALLERS: readonly Kind[] = ['increment', 'increment', 'node.read', 'node.read', 'node.store'];
const PAUSE_MS_MAX = 60;
const WRITE_MS = 5000;
const READ_MS = 500;

/** Increments and reads a counter through all nodes, and records each call. */
export class History {
  readonly operations: Operation<Call, number>[] = [];
  /** The counter in use. A new one for each fault keeps the search short. */
  key = 'first';
  readonly #cluster: Cluster;
  readonly #running: Promise<unknown>;
  #isStopped = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#running = Promise.all(FOUNDERS.flatMap((node) => CALLERS.map((kind) => this.#repeat(kind, node))));
    onTestFinished(() => void (this.#isStopped = true));
  }

  async call(kind: Kind, node: string): Promise<void> {
    const input = { kind, node, key: this.key };
    const called = performance.now();
    try {
      const output = await this.#send(input);
      this.operations.push({ called, returned: performance.now(), input, output });
    } catch (error) {
      const { code } = error as { readonly code: string };
      expect(code).toBeOneOf(['LogRefused', 'OutcomeUnknown', 'Ended']);
      if (kind === 'increment' && code !== 'LogRefused') this.operations.push({ called, returned: undefined, input });
    }
  }

  /** Runs a restore of a backup that has none of the counters. */
  async recordRestore(restore: () => Promise<unknown>): Promise<void> {
    const called = performance.now();
    let returned: number | undefined;
    try {
      await restore();
      returned = performance.now();
    } finally {
      // One that has failed may still have taken effect.
      for (const key of new Set(this.operations.map(({ input }) => input.key)))
        this.operations.push({ called, returned, input: { kind: 'restore', node: 'the leader', key }, output: 0 });
    }
  }

  /** Waits until each of the nodes has answered a new increment and a new read. */
  async untilAnswered(nodes: readonly string[]): Promise<void> {
    const since = performance.now();
    const { length } = this.operations;
    const wanted = nodes.flatMap((node) => [`${node} increment`, `${node} node.read`]);
    await until(() => {
      const answered = this.operations.slice(length).filter(({ called, returned }) => called > since && returned);
      expect(answered.map(({ input }) => `${input.node} ${input.kind}`)).toEqual(expect.arrayContaining(wanted));
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** Checks the increments with one kind of reads. Returns an operation that fits no sequential order. */
  violationWith(reads: Kind): Operation<Call, number> | undefined {
    const operations = this.operations.filter(({ input }) => ['increment', 'restore', reads].includes(input.kind));
    return linearizable(operations, {
      initial: 0,
      step(count, { kind }) {
        if (kind === 'restore') return [0, 0];
        return kind === 'increment' ? [count + 1, count + 1] : [count, count];
      },
      about: ({ key }) => key,
    })?.unexplained;
  }

  #send({ kind, node, key }: Call): Promise<number> {
    const target = this.#cluster.node(node);
    if (kind === 'increment') return target.call('increment', key, WRITE_MS);
    return kind === 'node.read' ? target.call('count', key, READ_MS) : target.call('localCount', key);
  }

  async #repeat(kind: Kind, node: string): Promise<void> {
    for (; !this.#isStopped; await sleep(Math.random() * PAUSE_MS_MAX))
      if (this.#cluster.nodes.has(node)) await this.call(kind, node);
  }
}
