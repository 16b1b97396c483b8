import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

import { fileLog } from '../../../src/entries/log-file.js';
import { testCluster, type TestNode } from './nodes.js';
import { NO_FAULTS, simulateBatchNodes } from './simulated-batch-nodes.js';

/** Like `waitForRelease`, but also rejects if the leader says that it cannot write with its release. */
export async function released(node: Pick<TestNode, 'waitForRelease' | 'status'>): Promise<void> {
  const ended = new AbortController();
  const { signal } = ended;
  const watch = async (): Promise<void> => {
    for (;;) {
      const problem = node.status().activation?.problem;
      if (problem?.includes('cannot write with its release')) throw new Error(problem);
      await setTimeout(20, undefined, { signal });
    }
  };
  await Promise.race([node.waitForRelease({ signal }), watch()]).finally(() => ended.abort());
}

/** A cluster whose nodes are restarted with one release after the other. Only n1 has a folder. */
export function deployingCluster(ids: readonly string[] = ['n1']) {
  const setup = testCluster();
  const log = fileLog({ dir: join(setup.root, 'n1') });
  const nodes: TestNode[] = [];

  /** Resolves with n1, once the definitions lead. */
  async function deploy(definitions: object): Promise<TestNode> {
    for (const node of nodes.splice(0)) await node.close();
    for (const id of ids) nodes.push(await setup.open(id, { ...definitions, ...(id === 'n1' && { log }) }));
    for (const node of nodes) await released(node);
    return nodes[0]!;
  }
  return { ...setup, log, nodes, deploy };
}

/** Three nodes on simulated Raft without faults, which run a first release. */
export async function deployingWorld(first: object = {}) {
  const world = simulateBatchNodes({ seed: 1, faults: NO_FAULTS });
  const errors: unknown[] = [];
  const deploy = (name: string, release: object) =>
    world.deploy(name, { ...release, onError: (error: unknown) => void errors.push(error) });

  /** Restarts a node, and gives the cluster the time to settle. */
  async function restart(name: string, release: object): Promise<void> {
    await deploy(name, release);
    await world.cluster.run(6000);
  }

  const run = async (name: string, command: string, input: unknown, options?: object) =>
    world.until((await world.running(name)).run(command as never, input as never, options));
  for (const name of world.cluster.names) await deploy(name, first);
  return { ...world, errors, deploy, restart, run };
}
