import { messageOf, onAbort, platform } from '../../../core/facade.js';
import type { ConsensusPlan } from '../../../fsm/node/consensus.js';
import { RUNTIME, type Runtime } from '../../../fsm/node/runtime.js';
import { HostRunner } from './host-runner.js';
import type { NodeParts } from './node-parts.js';
import type { RaftNode } from './raft-node.js';
import type { SeededRandom } from './seeded-random.js';
import { Simulation, type SimulationOptions } from './simulation.js';
import type { VirtualTimeScheduler } from './virtual-time-scheduler.js';

/** Options of `simulateNodes`. */
export interface NodesOptions<N extends AsyncDisposable> extends SimulationOptions {
  /**
   * Calls `openNode`, at every start and restart of a node.
   * @param options spread them into those of `openNode`
   * @param process `stopped` is aborted when the node crashes, or has left the cluster in `close`
   */
  readonly open: (
    options: { readonly consensus: ConsensusPlan; readonly onError: (error: unknown) => void },
    process: { readonly name: string; readonly stopped: AbortSignal },
  ) => Promise<N>;
}

/** The time of the nodes' clocks when a simulation begins. */
const START = Date.UTC(2020, 0, 1);

/** Resolves in a later turn of the real event loop. */
const { pause } = platform;

/**
 * Nodes of `openNode` in a simulated Raft cluster. A run fails if a node cannot be opened, or reports an error that is
 * no warning: for example that it has halted. Not for production.
 */
export class SimulatedNodes<N extends AsyncDisposable> extends Simulation<HostRunner> {
  readonly #open: NodesOptions<N>['open'];
  readonly #nodes = new Map<string, N>();
  #failure: Error | undefined;

  constructor(options: NodesOptions<N>) {
    super(options);
    this.#open = options.open;
  }

  /** Undefined while the node is down or being opened. Its promises settle only while the simulation runs. */
  node(name: string): N | undefined {
    return this.server(name).node && this.#nodes.get(name);
  }

  /** Stops a node, and deletes its log and snapshot of Raft. Let it catch up before you replace another one. */
  replace(name: string): void {
    this.crash(name);
    this.server(name).disk.replace();
  }

  protected createRunner(parts: NodeParts, raft: RaftNode): HostRunner {
    const { name } = parts;
    return new HostRunner({
      ...parts,
      raft,
      open: (runner) => void this.scheduler.schedule(0, () => void this.#start(runner)),
      close: () => this.crash(name),
      post: (to, arrive) => {
        let hasArrived = false;
        this.network.send(name, to, ({ runner }) => {
          if (!hasArrived) arrive(runner);
          hasArrived = true;
        });
      },
    });
  }

  async #start(runner: HostRunner): Promise<void> {
    const { id: name, stopped } = runner;
    if (stopped.aborted) return;
    const onError = (error: unknown): void => {
      if (stopped.aborted || (error as { readonly isWarning?: unknown } | undefined)?.isWarning === true) return;
      this.#failure ??= new Error(`${name}: ${messageOf(error)}`, { cause: error });
    };
    const consensus: ConsensusPlan = { start: (listener) => runner.connect(listener) };
    const options = { consensus, onError, [RUNTIME]: this.#runtime };
    try {
      const node = await this.#open(options, { name, stopped });
      if (!runner.stopped.aborted) this.#nodes.set(name, node);
      if (!runner.stopped.aborted) await new Promise<void>((resolve) => void onAbort(stopped, resolve));
      if (this.#nodes.get(name) === node) this.#nodes.delete(name);
      // The node is cut off from the cluster by now. This only ends its calls and timers.
      await node[Symbol.asyncDispose]();
    } catch (error) {
      onError(error);
    }
  }

  readonly #runtime: Runtime = {
    clock: () => START + Math.floor(this.now),
    elapsed: () => this.now,
    after: (ms, act) => this.scheduler.schedule(ms, act),
    randomId: () => Array.from({ length: 32 }, () => this.random.between(0, 16).toString(16)).join(''),
  };

  protected override async until(time: number, isDone: () => boolean): Promise<boolean> {
    using _ = useVirtualTime(this.scheduler, this.random);
    return await super.until(time, isDone);
  }

  protected override async step(until: number): Promise<boolean> {
    // Let the nodes' pending promises run before virtual time advances.
    await pause();
    if (this.#failure !== undefined) throw this.#failure;
    return super.step(until);
  }
}

/**
 * Simulates a cluster of nodes, with the faults of `simulateCluster`; see {@link SimulatedNodes}. While it runs, all
 * stores of the process wait in its virtual time, so run one at a time.
 *
 * Time passes only in `run` and `settle`, so await a node's promise only after them. Give the nodes no real folders. If
 * effects call `node.run`, define them inside `open`, so that each node has its own. To roll out a release, let `open`
 * use it, then `crash` and `restart` each node.
 *
 * @param options the seed, the function that opens a node, and the faults; see {@link NodesOptions}
 * @returns the cluster at time 0; nothing happens until you call `run`
 *
 * @example
 * ```ts
 * import * as t from 'io-ts';
 * import { table } from 'memoir';
 * import { commandOn } from 'memoir/commands';
 * import { openNode } from 'memoir/fsm';
 * import { simulateNodes } from 'memoir/testing';
 *
 * const tables = { jobs: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
 * const commands = { add: commandOn(tables)(t.string, (tx, id) => void tx.jobs.put({ id })) };
 * const definitions = { tables, commands, stateHash: true };
 * const cluster = simulateNodes({ seed: 1, open: (options) => openNode({ ...definitions, ...options }) });
 * for (let i = 0; i < 30; i++) {
 *   await cluster.run(100);
 *   cluster.node('n2')?.run('add', `job ${i}`).catch(() => 'refused, or unknown');
 * }
 * await cluster.settle();
 * console.log(new Set(cluster.names.map((name) => cluster.node(name)!.stateHash())).size); // 1
 * cluster.close();
 * ```
 */
export function simulateNodes<N extends AsyncDisposable>(options: NodesOptions<N>): SimulatedNodes<N> {
  return new SimulatedNodes(options);
}

/**
 * Puts the pauses and waits of all stores in virtual time, until the result is disposed. Snapshots, folders and effects
 * use such waits, and in real time they would make runs with the same seed differ.
 */
export function useVirtualTime(scheduler: VirtualTimeScheduler, random: SeededRandom): Disposable {
  const real = { ...platform };
  const wait: typeof platform.wait = (ms, signal) =>
    new Promise((resolve) => {
      if (signal?.aborted === true) return resolve();
      const end = (): void => {
        for (const stop of stops) stop();
        resolve();
      };
      const stops = [scheduler.schedule(ms, end), onAbort(signal, end)];
    });
  const virtual: Partial<typeof platform> = {
    elapsed: () => scheduler.now,
    random: () => random.next(),
    pause: () => wait(0),
    idle: () => wait(1),
    wait,
    after: (ms, target, act) => scheduler.schedule(ms, () => act(target)),
  };
  Object.assign(platform, virtual);
  return { [Symbol.dispose]: () => void Object.assign(platform, real) };
}
