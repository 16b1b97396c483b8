import { join } from 'node:path';

import { fileLog } from '../../../src/entries/log-file.js';
import { testCluster, type TestNode } from './nodes.js';

/** A cluster whose nodes are restarted with one release after the other. Only n1 has a folder. */
export function deployingCluster(ids: readonly string[] = ['n1']) {
  const setup = testCluster();
  const log = fileLog({ dir: join(setup.root, 'n1') });
  const nodes: TestNode[] = [];
  let active: { readonly release: number } | undefined;

  /** Activates the definitions as the next release, and resolves with n1. */
  async function deploy(definitions: object): Promise<TestNode> {
    for (const node of nodes) await node.consensus.compact(await node.read(() => node.status().appliedIndex));
    for (const node of nodes.splice(0)) await node.close();
    const next = { ...definitions, release: (active?.release ?? 0) + 1 };
    const options = { ...next, previous: active, activation: 'manual' };
    for (const id of ids) nodes.push(await setup.open(id, { ...options, ...(id === 'n1' && { log }) }));
    if (active !== undefined) await nodes[0]!.activate(); // the first release activates itself
    for (const node of nodes) await node.waitForRelease();
    active = next;
    return nodes[0]!;
  }
  return { ...setup, log, nodes, deploy };
}
