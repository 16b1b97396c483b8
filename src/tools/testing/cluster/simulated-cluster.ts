import type { Operation } from '../linearizability.js';
import { SafetyChecks } from './safety-checks.js';
import { Disk, type LogEntry } from './disk.js';
import type { StateMachine } from '../../../fsm/types.js';
import type { Message } from './raft-messages.js';
import { Network, type NetworkFaults } from './network.js';
import { RaftNode } from './raft-node.js';
import type { BrokenRule } from './node-parts.js';
import { SeededRandom } from './seeded-random.js';
import { VirtualTimeScheduler } from './virtual-time-scheduler.js';

/** How often the simulation injects faults into the nodes and the network. */
export interface ClusterFaults extends NetworkFaults {
  /** Node crashes per minute. A node restarts within a second. Default: 40. */
  readonly crashes: number;
  /** Network partitions per minute. Each heals within two seconds. Default: 30. */
  readonly partitions: number;
}

/** Options of `simulateCluster`. */
export interface ClusterOptions<M extends StateMachine> {
  /** The seed of all random choices: equal seeds give equal runs. */
  readonly seed: number;
  /** Creates an empty machine for a node, at every start and restart. */
  readonly create: () => M;
  /** The number of nodes. Default: 3. */
  readonly nodes?: number;
  /** The number of entries between two snapshots of a node. Default: 20. */
  readonly snapshotEvery?: number;
  /** The rates of faults. Those that you omit keep their defaults. */
  readonly faults?: Partial<ClusterFaults>;
  /** A rule of Raft that all nodes break on purpose, to test that your checks detect it. */
  readonly broken?: BrokenRule;
}

/** A proposal or a read. `returned` and `output` are set when the cluster answers. */
export interface Asked<O = unknown> extends Operation<unknown, O> {
  returned: number | undefined;
  output?: O;
}

const FAULTS: ClusterFaults = { lost: 3, repeated: 2, delayMs: 20, crashes: 40, partitions: 30 };
const MINUTE_MS = 60_000;
/** Time in which a cluster without faults must converge. */
const SETTLE_MS = 10_000;

/** A server of the cluster, whose disk survives crashes of its node. */
interface Server {
  readonly disk: Disk;
  /** Undefined while the node is down. */
  node: RaftNode | undefined;
}

/**
 * Simulates a Raft cluster of state machines in one process and in virtual time, with an unreliable network, disks that
 * lose unsynced writes, and crashes. After every event it checks the guarantees of Raft: one leader per term, the same
 * log, state and answers on all nodes, and no answered proposal lost or applied twice. Not for production.
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 * import { commandOn } from 'memoir/commands';
 * import { createFsm } from 'memoir/fsm';
 * import { simulateCluster } from 'memoir/testing';
 *
 * const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const add = commandOn(tables)(t.strict({ id: t.string }), (tx, task) => void tx.tasks.put(task));
 * const create = () => createFsm({ tables, commands: { add } });
 * const cluster = simulateCluster({ seed: 1, create, faults: { crashes: 0, partitions: 0, lost: 0 } });
 * await cluster.run(1000);
 * console.log(cluster.leader !== undefined, cluster.machine('n1')?.appliedIndex); // true 0
 * cluster.close();
 * ```
 */
export class SimulatedCluster<M extends StateMachine> {
  /** The names of the nodes: `n1`, `n2` and so on. */
  readonly names: readonly string[];
  /** All proposals and reads, with their results: the input for `linearizable`. */
  readonly history: Asked[] = [];
  readonly #random: SeededRandom;
  readonly #scheduler = new VirtualTimeScheduler();
  readonly #network: Network<Message>;
  readonly #checks = new SafetyChecks();
  readonly #servers: ReadonlyMap<string, Server>;
  readonly #options: ClusterOptions<M>;
  /** Unanswered proposals, by number. */
  readonly #proposals = new Map<number, { readonly to: RaftNode; readonly asked: Asked }>();
  #proposed = 0;
  #hasFaults = true;

  constructor(options: ClusterOptions<M>) {
    this.#options = options;
    const random = new SeededRandom(options.seed);
    this.#random = random;
    const faults = { ...FAULTS, ...options.faults };
    const deliver = async (to: string, message: Message): Promise<void> => this.#server(to).node?.receive(message);
    this.#network = new Network(this.#scheduler, random, faults, deliver);
    this.names = Array.from({ length: options.nodes ?? 3 }, (_, i) => `n${i + 1}`);
    const newServer = (): Server => ({ disk: new Disk(this.#scheduler, random), node: undefined });
    this.#servers = new Map(this.names.map((name) => [name, newServer()]));
    for (const name of this.names) this.#scheduler.schedule(0, async () => this.restart(name));
    this.#scheduleFaults(faults.crashes, () => this.#crashRandomNode());
    this.#scheduleFaults(faults.partitions, () => this.#partitionRandomly());
  }

  /** The virtual time, in ms. */
  get now(): number {
    return this.#scheduler.now;
  }

  /** The leader of the newest term; undefined if there is none. */
  get leader(): string | undefined {
    const leaders = this.names.filter((name) => this.#server(name).node?.isLeader === true);
    const terms = leaders.map((name) => this.#server(name).node!.term);
    return leaders[terms.indexOf(Math.max(...terms))];
  }

  /** The machine of a node; undefined while the node is down. Its state may be stale. */
  machine(name: string): M | undefined {
    return this.#server(name).node?.runner.machine as M | undefined;
  }

  /**
   * Proposes a command to a node. Returns undefined, and does nothing, if the node is not the leader.
   * @param input recorded in the history instead of the bytes
   */
  propose(name: string, data: Uint8Array, input: unknown = data): Asked | undefined {
    const { node } = this.#server(name);
    const asked: Asked = { called: this.now, returned: undefined, input };
    const number = ++this.#proposed;
    if (node?.isLeader !== true) return undefined;
    this.#proposals.set(number, { to: node, asked });
    this.history.push(asked);
    node.propose(number, data);
    return asked;
  }

  /**
   * Reads from the leader, after it has confirmed its leadership, so the result includes everything answered before.
   * Returns undefined, and does nothing, if the node is not the leader.
   */
  read<O>(name: string, query: (machine: M) => O, input?: unknown): Asked<O> | undefined {
    const asked: Asked<O> = { called: this.now, returned: undefined, input };
    const isAsked = this.#server(name).node?.read((machine) => {
      asked.output = query(machine as M);
      asked.returned = this.now;
    });
    if (isAsked !== true) return undefined;
    this.history.push(asked);
    return asked;
  }

  /** Advances the virtual time. @throws (rejects) an `Error` with the seed and the time if a guarantee is violated */
  async run(ms: number): Promise<void> {
    await this.#until(this.now + ms, () => false);
  }

  /** Stops a node. Its unsynced writes may be lost. */
  crash(name: string): void {
    const server = this.#server(name);
    server.node?.stop();
    server.node = undefined;
    server.disk.crash();
  }

  /** Starts a node again from its disk. Does nothing if it is running. */
  async restart(name: string): Promise<void> {
    const server = this.#server(name);
    if (server.node !== undefined) return;
    const { create, snapshotEvery = 20, broken } = this.#options;
    const node = new RaftNode({
      name,
      disk: server.disk,
      scheduler: this.#scheduler,
      random: this.#random,
      snapshotEvery,
      broken,
      create,
      peers: this.names.filter((other) => other !== name),
      send: (to, message) => this.#network.send(name, to, message),
      elected: (term) => this.#checks.onElected(name, term),
      committed: (entry) => this.#checks.onCommitted(name, entry),
      applied: (entry, answer, machine) => {
        this.#checks.onApplied(name, entry, answer, machine);
        this.#answer(entry, node, answer);
      },
      restored: (machine) => this.#checks.checkState(name, machine),
    });
    server.node = node;
    await node.start();
  }

  /** Delivers messages only within each group of nodes. Nodes in no group are isolated. */
  partition(...sides: readonly (readonly string[])[]): void {
    this.#network.partition(...sides);
  }

  /** Ends the network partition. */
  heal(): void {
    this.#network.heal();
  }

  /** Stops all faults, and waits until all nodes have all entries. @throws (rejects) an `Error` if it takes too long */
  async settle(): Promise<void> {
    this.#hasFaults = false;
    this.heal();
    for (const name of this.names) await this.restart(name);
    const isSettled = (): boolean =>
      this.leader !== undefined &&
      this.names.every((name) => this.#server(name).node!.runner.applied === this.#checks.commitIndex);
    // Gives the newest leader time to commit its first entry.
    await this.run(2000);
    if (await this.#until(this.now + SETTLE_MS, isSettled)) return;
    throw this.#failed(`the nodes did not converge within ${SETTLE_MS} ms without faults`);
  }

  /** Stops all nodes. */
  close(): void {
    for (const { node } of this.#servers.values()) node?.stop();
  }

  async #until(time: number, isDone: () => boolean): Promise<boolean> {
    try {
      while (!isDone()) if (!(await this.#scheduler.step(time))) return isDone();
      return true;
    } catch (error) {
      throw this.#failed((error as Error).message, error);
    }
  }

  #answer({ proposal, index }: LogEntry, by: RaftNode, answer: unknown): void {
    const pending = this.#proposals.get(proposal);
    if (pending === undefined || pending.to !== by || !by.isLeader) return;
    this.#proposals.delete(proposal);
    this.#checks.onAnswered(proposal, index);
    pending.asked.output = answer;
    pending.asked.returned = this.now;
  }

  /** Schedules a fault at random times, `rate` per minute on average. */
  #scheduleFaults(rate: number, fault: () => void): void {
    if (rate === 0) return;
    this.#scheduler.schedule(this.#random.between(1, (2 * MINUTE_MS) / rate), () => {
      if (!this.#hasFaults) return;
      fault();
      this.#scheduleFaults(rate, fault);
    });
  }

  #crashRandomNode(): void {
    const name = this.#random.pick(this.names);
    this.crash(name);
    this.#scheduler.schedule(this.#random.between(10, 1000), async () => this.restart(name));
  }

  #partitionRandomly(): void {
    const one: string[] = [];
    const other: string[] = [];
    for (const name of this.names) (this.#random.chance(50) ? one : other).push(name);
    this.partition(one, other);
    this.#scheduler.schedule(this.#random.between(50, 2000), () => this.heal());
  }

  #server(name: string): Server {
    const server = this.#servers.get(name);
    if (server === undefined) throw new RangeError(`unknown node ${name}: use one of ${this.names.join(', ')}`);
    return server;
  }

  #failed(message: string, cause?: unknown): Error {
    const time = `after ${Math.round(this.now)} ms and ${this.#scheduler.executed} events`;
    return new Error(`${message} (seed ${this.#options.seed}, ${time})`, { cause });
  }
}

/**
 * Simulates a cluster of state machines with a replicated log; see {@link SimulatedCluster}.
 *
 * @param options the seed, the function that creates a machine, and the faults; see {@link ClusterOptions}
 * @returns the cluster at time 0; nothing happens until you call `run`
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 * import { commandOn } from 'memoir/commands';
 * import { createFsm } from 'memoir/fsm';
 * import { simulateCluster } from 'memoir/testing';
 *
 * const tables = { tasks: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const command = commandOn(tables);
 * const create = () =>
 *   createFsm({
 *     tables,
 *     commands: { add: command(t.strict({ id: t.string }), (tx, task) => void tx.tasks.put(task)) },
 *   });
 * const client = create();
 * const cluster = simulateCluster({ seed: 7, create });
 * for (let i = 0; i < 30; i++) {
 *   await cluster.run(100);
 *   const { leader } = cluster;
 *   if (leader !== undefined) cluster.propose(leader, client.encode('add', { id: `t${i}` }, { at: i }));
 * }
 * await cluster.settle();
 * const sizes = cluster.names.map((name) => cluster.machine(name)!.store.now().tasks.size);
 * console.log(new Set(sizes).size); // 1
 * cluster.close();
 * ```
 */
export function simulateCluster<M extends StateMachine>(options: ClusterOptions<M>): SimulatedCluster<M> {
  return new SimulatedCluster(options);
}
