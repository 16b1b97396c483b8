import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

import { fileLog } from '../../../src/entries/log-file.js';
import { testCluster, type TestNode } from './nodes.js';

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
