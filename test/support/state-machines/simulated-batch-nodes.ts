// Nodes that replicate batches, on simulated Raft and on disks that lose what was not synced.

import { onTestFinished } from 'vitest';

import { fileLog } from '../../../src/entries/log-file.js';
import { simulateNodes, type NodesOptions } from '../../../src/entries/testing.js';
import { RUNTIME, type Runtime } from '../../../src/fsm/node/runtime.js';
import { platform } from '../../../src/platform/platform.js';
import type { Disk } from '../../../src/storage/file/host/disk.js';
import { SimulatedDisk } from '../logs/simulated-disk.js';
import { TestRandom } from '../random/test-random.js';
import { definitions, openBatchNode, type BatchNode } from './batch-nodes.js';

export const NO_FAULTS = { lost: 0, repeated: 0, crashes: 0, partitions: 0 };

/** The longest time of a change on a disk, in ms. */
const DISK_MS = 3;

export function simulateBatchNodes(options: Omit<NodesOptions<BatchNode>, 'open'>) {
  const random = new TestRandom(options.seed);
  const disks = new Map<string, SimulatedDisk>();
  /** The options with which each node opens next, in place of the usual ones. */
  const programs = new Map<string, object>();
  let pid = 0;
  const cluster = simulateNodes<BatchNode>({
    ...options,
    open(given, { name, stopped }) {
      const runtime = (given as typeof given & { [RUNTIME]: Runtime })[RUNTIME];
      const disk = disks.getOrInsertComputed(name, () => new SimulatedDisk());
      stopped.addEventListener('abort', () => {
        const { names, bytes } = disk.unsynced;
        disks.set(name, disk.afterCrash({ names: random.below(names + 1), bytes: random.below(bytes + 1) }));
      });
      const me = { pid: ++pid, host: 'simulated' };
      const host = {
        disk: slowed(disk, () => new Promise((resolve) => void runtime.after(random.next() * DISK_MS, resolve))),
        me,
        isAlive: (owner: { readonly pid: number }) => Promise.resolve(owner.pid === me.pid),
        token: runtime.randomId,
        after: runtime.after,
        every: () => () => undefined,
        pause: () => platform.pause(),
        watch: () => () => undefined,
      };
      const log = fileLog({ dir: 'log', segmentBytes: 8000, snapshotEvery: { batches: 25 }, host });
      const own = { ...definitions, log, clock: runtime.clock, ...given, ...programs.get(name) };
      return openBatchNode(own);
    },
  });
  onTestFinished(() => cluster.close());

  /** Lets the time pass until a call has ended. */
  async function until<A>(call: Promise<A>): Promise<A> {
    const end = { isReached: false };
    const ended = Promise.allSettled([call]).then(() => (end.isReached = true));
    while (!end.isReached) await cluster.run(20);
    await ended;
    return call;
  }

  async function running(name: string): Promise<BatchNode> {
    await cluster.restart(name);
    while (cluster.node(name) === undefined) await cluster.run(20);
    return cluster.node(name)!;
  }

  /** Restarts a node with other options. */
  function deploy(name: string, program: object): Promise<BatchNode> {
    cluster.crash(name);
    programs.set(name, program);
    return running(name);
  }

  /** Takes both of a node's folders away. */
  function wipe(name: string): void {
    cluster.replace(name);
    disks.delete(name);
  }

  return { cluster, random, disks, until, running, deploy, wipe };
}

function slowed<A extends Disk | object>(target: A, delay: () => Promise<void>): A {
  return new Proxy(target, {
    get(_, name) {
      const own = Reflect.get(target, name) as (...given: unknown[]) => Promise<object>;
      if (typeof own !== 'function') return own;
      if (name === 'open') return async (...given: unknown[]) => slowed(await own.apply(target, given), delay);
      if (!['write', 'sync', 'syncDir', 'rename', 'remove'].includes(name as string)) return own.bind(target);
      return (...given: unknown[]) => delay().then(() => own.apply(target, given));
    },
  });
}
