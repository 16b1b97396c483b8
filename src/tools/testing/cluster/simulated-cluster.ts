import type { SetupOptions, StateMachine } from '../../../fsm/types.js';
import type { Operation } from '../linearizability.js';
import type { LogEntry } from './disk.js';
import { FsmRunner } from './fsm-runner.js';
import type { BrokenRule, NodeParts } from './node-parts.js';
import type { RaftNode } from './raft-node.js';
import { Simulation, type SimulationOptions } from './simulation.js';

/** Options of `simulateCluster`. */
export interface ClusterOptions<M extends StateMachine> extends SimulationOptions {
  /** Creates an empty machine for a node, at every start and restart. */
  readonly create: () => M;
  /** Prepares the machine of a node that has no snapshot, such as by `restoreBackup`. Default: it stays empty. */
  readonly initialize?: (machine: M, node: string) => Promise<void>;
  /** A rule of Raft that all nodes break on purpose, to test that your checks detect it. */
  readonly broken?: BrokenRule;
}

/** A proposal or a read. `returned` and `output` are set when the cluster answers. */
export interface Asked<O = unknown> extends Operation<unknown, O> {
  returned: number | undefined;
  output?: O;
}

/**
 * Simulates a Raft cluster of state machines in one process and in virtual time, with an unreliable network, disks that
 * lose unsynced writes, and crashes. After every event it checks the guarantees of Raft: one leader per term, the same
 * log, state and answers on all nodes, and no answered proposal lost or applied twice. Not for production.
 *
 * If the machines have `setupEntries`, each leader proposes them before its first command. So a machine whose
 * definitions differ from those of its peers fails the run.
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
export class SimulatedCluster<M extends StateMachine> extends Simulation<FsmRunner> {
  /** All proposals and reads, with their results: the input for `linearizable`. */
  readonly history: Asked[] = [];
  readonly #options: ClusterOptions<M>;
  /** Unanswered proposals, by number. */
  readonly #proposals = new Map<number, { readonly to: RaftNode; readonly asked: Asked }>();
  #proposed = 0;
  /** The terms whose leader has proposed its setup entries. */
  readonly #setUpTerms = new Set<number>();

  constructor(options: ClusterOptions<M>) {
    super(options, options.broken);
    this.#options = options;
  }

  /** The machine of a node; undefined while the node is down. Its state may be stale. */
  machine(name: string): M | undefined {
    return this.server(name).node?.runner.machine as M | undefined;
  }

  /**
   * Proposes a command to a node. Returns undefined, and does nothing, if the node is not the leader.
   * @param input recorded in the history instead of the bytes
   */
  propose(name: string, data: Uint8Array, input: unknown = data): Asked | undefined {
    const { node } = this.server(name);
    const asked: Asked = { called: this.now, returned: undefined, input };
    if (node?.isLeader !== true) return undefined;
    this.#setUp(node);
    const number = ++this.#proposed;
    this.#proposals.set(number, { to: node, asked });
    this.history.push(asked);
    node.propose({ proposal: number, data });
    return asked;
  }

  #setUp(leader: RaftNode<FsmRunner>): void {
    if (this.#setUpTerms.has(leader.term)) return;
    this.#setUpTerms.add(leader.term);
    const machine: StateMachine & { setupEntries?(options: SetupOptions): Iterable<Uint8Array> } =
      leader.runner.machine;
    const entries = Array.from(machine.setupEntries?.({ at: 0 }) ?? []);
    for (const data of entries) leader.propose({ proposal: ++this.#proposed, data });
  }

  /**
   * Reads from the leader, after it has confirmed its leadership, so the result includes everything answered before.
   * Returns undefined, and does nothing, if the node is not the leader.
   */
  read<O>(name: string, query: (machine: M) => O, input?: unknown): Asked<O> | undefined {
    const asked: Asked<O> = { called: this.now, returned: undefined, input };
    const { node } = this.server(name);
    const isAsked = node?.read(() => {
      asked.output = query(node.runner.machine as M);
      asked.returned = this.now;
    });
    if (isAsked !== true) return undefined;
    this.history.push(asked);
    return asked;
  }

  protected createRunner(parts: NodeParts, node: RaftNode): FsmRunner {
    return new FsmRunner({
      ...parts,
      create: this.#options.create,
      initialize: (machine) => this.#options.initialize?.(machine as M, parts.name),
      applied: (entry, answer, machine) => {
        this.checks.onApplied(parts.name, entry, answer, machine);
        this.#answer(entry, node, answer);
      },
      restored: (machine) => this.checks.checkState(parts.name, machine),
    });
  }

  #answer({ proposal, index }: LogEntry, by: RaftNode, answer: unknown): void {
    const pending = this.#proposals.get(proposal);
    if (pending === undefined || pending.to !== by || !by.isLeader) return;
    this.#proposals.delete(proposal);
    this.checks.onAnswered(proposal, index);
    pending.asked.output = answer;
    pending.asked.returned = this.now;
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
