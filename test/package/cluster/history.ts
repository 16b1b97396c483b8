import { setTimeout as sleep } from 'node:timers/promises';

import { expect, onTestFinished } from 'vitest';

import type { Watched } from '../../../src/fsm/types.js';
import { linearizable, type Operation } from '../../../src/tools/testing/linearizability.js';
import { FOUNDERS, until, type Cluster } from './cluster.js';

type Kind = 'increment' | 'node.read' | 'node.watch' | 'node.store';

interface Call {
  readonly kind: Kind | 'restore';
  readonly node: string;
  readonly key: string;
}

/** The callers on each node. Two of a kind can share a request. */
const CALLERS: readonly Kind[] = ['increment', 'increment', 'node.read', 'node.read', 'node.watch', 'node.store'];
const PAUSE_MS_MAX = 60;
const WRITE_MS = 5000;
const READ_MS = 500;

/** An answer of `watch`, from which another one continues. */
interface Seen extends Watched<number> {
  readonly key: string;
  /** When the watch without `since` was called, with which the sequence of answers began. */
  readonly began: number;
}

/** Increments and reads a counter through all nodes, and records each call. */
export class History {
  readonly operations: Operation<Call, number>[] = [];
  /** The counter in use. A new one for each fault keeps the search short. */
  key = 'first';
  /** The watches with `since` that were answered. */
  readonly watches: { readonly node: string; readonly since: Seen; readonly answer: Watched<number> }[] = [];
  readonly #cluster: Cluster;
  /** The newest answer of any node to a watch. */
  #seen: Seen | undefined;
  /** Counts the starts and ends of restores, so it is odd during one. A restore can lower a counter. */
  #restoreSteps = 0;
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
      if (kind === 'node.watch') return await this.#watch(input, called);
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
    this.#restoreSteps++;
    this.#seen = undefined;
    try {
      await restore();
      returned = performance.now();
    } finally {
      this.#restoreSteps++;
      // One that has failed may still have taken effect.
      for (const key of new Set(this.operations.map(({ input }) => input.key)))
        this.operations.push({ called, returned, input: { kind: 'restore', node: 'the leader', key }, output: 0 });
    }
  }

  /** Waits until each of the nodes has answered a new increment, read and watch. */
  async untilAnswered(nodes: readonly string[]): Promise<void> {
    const since = performance.now();
    const { length } = this.operations;
    const wanted = nodes.flatMap((node) => [`${node} increment`, `${node} node.read`, `${node} node.watch`]);
    await until(() => {
      const answered = this.operations.slice(length).filter(({ called, returned }) => called > since && returned);
      expect(answered.map(({ input }) => `${input.node} ${input.kind}`)).toEqual(expect.arrayContaining(wanted));
    });
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** Checks the increments with some kinds of reads. Returns an operation that fits no sequential order. */
  violationWith(...reads: readonly Kind[]): Operation<Call, number> | undefined {
    const operations = this.operations.filter(({ input }) => ['increment', 'restore', ...reads].includes(input.kind));
    return linearizable(operations, {
      initial: 0,
      step(count, { kind }) {
        if (kind === 'restore') return [0, 0];
        return kind === 'increment' ? [count + 1, count + 1] : [count, count];
      },
      about: ({ key }) => key,
    })?.unexplained;
  }

  /** The watches whose answer is older than the one that they continue from. */
  get watchesThatWentBack(): readonly object[] {
    return this.watches.filter(({ since, answer }) => answer.index < since.index || answer.value < since.value);
  }

  /** A watch without `since` is linearizable. One that continues from it sees a state from then or later. */
  async #watch(input: Call, called: number): Promise<void> {
    const { node, key } = input;
    const since = this.#seen?.key === key && Math.random() < 0.7 ? this.#seen : undefined;
    const restoreSteps = this.#restoreSteps;
    const options = { ...(since && { since: since.index }), timeoutMs: READ_MS };
    const answer = await this.#cluster.node(node).call('watch', key, options);
    const began = since?.began ?? called;
    this.operations.push({ called: began, returned: performance.now(), input, output: answer.value });
    if (restoreSteps % 2 === 1 || restoreSteps !== this.#restoreSteps) return;
    if (since !== undefined) this.watches.push({ node, since, answer });
    if (answer.index >= (this.#seen?.index ?? 0)) this.#seen = { ...answer, key, began };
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
