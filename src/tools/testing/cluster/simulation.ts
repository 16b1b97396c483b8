import { Disk } from './disk.js';
import { Network, type NetworkFaults } from './network.js';
import type { BrokenRule, NodeParts, Runner } from './node-parts.js';
import { RaftNode } from './raft-node.js';
import { SafetyChecks } from './safety-checks.js';
import { SeededRandom } from './seeded-random.js';
import { VirtualTimeScheduler } from './virtual-time-scheduler.js';

/** How often the simulation injects faults into the nodes and the network. */
export interface ClusterFaults extends NetworkFaults {
  /** Node crashes per minute. A node restarts within a second. Default: 40. */
  readonly crashes: number;
  /** Network partitions per minute. Each heals within two seconds. Default: 30. */
  readonly partitions: number;
}

/** The options that `simulateCluster` and `simulateNodes` share. */
export interface SimulationOptions {
  /** The seed of all random choices: equal seeds give equal runs. */
  readonly seed: number;
  /** The number of nodes. Default: 3. */
  readonly nodes?: number;
  /** The number of entries between two snapshots of a node. Default: 20. */
  readonly snapshotEvery?: number;
  /** The rates of faults. Those that you omit keep their defaults. */
  readonly faults?: Partial<ClusterFaults>;
}

const FAULTS: ClusterFaults = { lost: 3, repeated: 2, delayMs: 20, crashes: 40, partitions: 30 };
const MINUTE_MS = 60_000;
/** Time in which a cluster without faults must converge. */
const SETTLE_MS = 10_000;

/** A server of the cluster, whose disk survives crashes of its node. */
interface Server<R extends Runner> {
  readonly disk: Disk;
  /** Undefined while the node is down. */
  node: RaftNode<R> | undefined;
}

/** A message, represented as a function to run on the receiving node. */
type Delivery<R extends Runner> = (receiver: RaftNode<R>) => void | Promise<void>;

/** Servers that run Raft in virtual time, their network, and the faults of both. */
export abstract class Simulation<R extends Runner> {
  /** The names of the nodes: `n1`, `n2` and so on. */
  readonly names: readonly string[];
  protected readonly network: Network<Delivery<R>>;
  protected readonly scheduler = new VirtualTimeScheduler();
  protected readonly checks = new SafetyChecks();
  protected readonly random: SeededRandom;
  readonly #servers: ReadonlyMap<string, Server<R>>;
  readonly #options: SimulationOptions;
  readonly #broken: BrokenRule | undefined;
  #hasFaults = true;

  constructor(options: SimulationOptions, broken?: BrokenRule) {
    this.#options = options;
    this.#broken = broken;
    const random = new SeededRandom(options.seed);
    this.random = random;
    const faults = { ...FAULTS, ...options.faults };
    const deliver = async (to: string, arrive: Delivery<R>): Promise<void> => {
      const { node } = this.server(to);
      if (node !== undefined) await arrive(node);
    };
    this.network = new Network(this.scheduler, random, faults, deliver);
    this.names = Array.from({ length: options.nodes ?? 3 }, (_, i) => `n${i + 1}`);
    const newServer = (): Server<R> => ({ disk: new Disk(this.scheduler, random), node: undefined });
    this.#servers = new Map(this.names.map((name) => [name, newServer()]));
    for (const name of this.names) this.scheduler.schedule(0, async () => this.restart(name));
    this.#scheduleFaults(faults.crashes, () => this.#crashRandomNode());
    this.#scheduleFaults(faults.partitions, () => this.#partitionRandomly());
  }

  /** The virtual time, in ms. */
  get now(): number {
    return this.scheduler.now;
  }

  /** The leader of the newest term; undefined if there is none. */
  get leader(): string | undefined {
    const leaders = this.names.filter((name) => this.server(name).node?.isLeader === true);
    const terms = leaders.map((name) => this.server(name).node!.term);
    return leaders[terms.indexOf(Math.max(...terms))];
  }

  /** Advances the virtual time. @throws (rejects) an `Error` with the seed and the time if a guarantee is violated */
  async run(ms: number): Promise<void> {
    await this.until(this.now + ms, () => false);
  }

  /** Stops a node. Its unsynced writes may be lost. */
  crash(name: string): void {
    const server = this.server(name);
    server.node?.stop();
    server.node = undefined;
    server.disk.crash();
  }

  /** Starts a node again from its disk. Does nothing if it is running. */
  async restart(name: string): Promise<void> {
    const server = this.server(name);
    if (server.node !== undefined) return;
    const parts: NodeParts = {
      name,
      disk: server.disk,
      scheduler: this.scheduler,
      random: this.random,
      snapshotEvery: this.#options.snapshotEvery ?? 20,
      broken: this.#broken,
      peers: this.names.filter((other) => other !== name),
      send: (to, message) => this.network.send(name, to, (receiver) => receiver.receive(message)),
      elected: (term) => this.checks.onElected(name, term),
      committed: (entry) => this.checks.onCommitted(name, entry),
    };
    const node = new RaftNode<R>(parts, (created) => this.createRunner(parts, created));
    server.node = node;
    await node.start();
  }

  /** Delivers messages only within each group of nodes. Nodes in no group are isolated. */
  partition(...sides: readonly (readonly string[])[]): void {
    this.network.partition(...sides);
  }

  /** Ends the network partition. */
  heal(): void {
    this.network.heal();
  }

  /** Stops all faults, and waits until all nodes have all entries. @throws (rejects) an `Error` if it takes too long */
  async settle(): Promise<void> {
    this.#hasFaults = false;
    this.heal();
    for (const name of this.names) await this.restart(name);
    const isSettled = (): boolean =>
      this.leader !== undefined &&
      this.names.every((name) => this.server(name).node!.runner.applied === this.checks.commitIndex);
    // Gives the newest leader time to commit its first entry.
    await this.run(2000);
    if (await this.until(this.now + SETTLE_MS, isSettled)) return;
    throw this.#failed(`the nodes did not converge within ${SETTLE_MS} ms without faults`);
  }

  /** Stops all nodes. */
  close(): void {
    for (const { node } of this.#servers.values()) node?.stop();
  }

  protected abstract createRunner(parts: NodeParts, node: RaftNode): R;

  protected step(until: number): Promise<boolean> {
    return this.scheduler.step(until);
  }

  protected async until(time: number, isDone: () => boolean): Promise<boolean> {
    try {
      while (!isDone()) if (!(await this.step(time))) return isDone();
      return true;
    } catch (error) {
      throw this.#failed((error as Error).message, error);
    }
  }

  /** Schedules a fault at random times, `rate` per minute on average. */
  #scheduleFaults(rate: number, fault: () => void): void {
    if (rate === 0) return;
    this.scheduler.schedule(this.random.between(1, (2 * MINUTE_MS) / rate), () => {
      if (!this.#hasFaults) return;
      fault();
      this.#scheduleFaults(rate, fault);
    });
  }

  #crashRandomNode(): void {
    const name = this.random.pick(this.names);
    this.crash(name);
    this.scheduler.schedule(this.random.between(10, 1000), async () => this.restart(name));
  }

  #partitionRandomly(): void {
    const one: string[] = [];
    const other: string[] = [];
    for (const name of this.names) (this.random.chance(50) ? one : other).push(name);
    this.partition(one, other);
    this.scheduler.schedule(this.random.between(50, 2000), () => this.heal());
  }

  protected server(name: string): Server<R> {
    const server = this.#servers.get(name);
    if (server === undefined) throw new RangeError(`unknown node ${name}: use one of ${this.names.join(', ')}`);
    return server;
  }

  #failed(message: string, cause?: unknown): Error {
    const time = `after ${Math.round(this.now)} ms and ${this.scheduler.executed} events`;
    return new Error(`${message} (seed ${this.#options.seed}, ${time})`, { cause });
  }
}
