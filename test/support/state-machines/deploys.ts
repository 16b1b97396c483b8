import { join } from 'node:path';

import type { ConsensusListener, ConsensusPlan } from '../../../src/entries/fsm.js';
import { fileLog } from '../../../src/entries/log-file.js';
import { fromJson, isJson, toJson } from '../../../src/fsm/host/envelope.js';
import { testCluster, type TestNode } from './nodes.js';

/** A cluster whose nodes are restarted with one release after the other. Only n1 has a folder. */
export function deployingCluster(ids: readonly string[] = ['n1']) {
  const setup = testCluster();
  const log = fileLog({ dir: join(setup.root, 'n1') });
  const nodes: TestNode[] = [];
  /** The members whose reports look like those of memoir 0.7. */
  const older = new Set<string>();
  let active: { readonly release: number } | undefined;

  const memberOf = (id: string): ConsensusPlan => ({
    start: (listener: ConsensusListener) =>
      setup.cluster.member(id).start({ ...listener, respond: (bytes) => listener.respond(withoutRules(bytes, older)) }),
  });

  /** Activates the definitions as the next release, and resolves with n1. */
  async function deploy(definitions: object): Promise<TestNode> {
    for (const node of nodes) await node.consensus.compact(await node.read(() => node.status().appliedIndex));
    for (const node of nodes.splice(0)) await node.close();
    const next = { ...definitions, release: (active?.release ?? 0) + 1 };
    const options = { ...next, previous: active, activation: 'manual' };
    for (const id of ids) nodes.push(await setup.open(id, { ...options, ...(id === 'n1' && { log }) }, memberOf(id)));
    if (active !== undefined) await nodes[0]!.activate(); // the first release activates itself
    for (const node of nodes) await node.waitForRelease();
    active = next;
    return nodes[0]!;
  }
  return { ...setup, log, nodes, older, deploy };
}

function withoutRules(bytes: Uint8Array, ids: ReadonlySet<string>): Uint8Array {
  if (!isJson(bytes)) return bytes;
  const request = fromJson(bytes) as { readonly id: string };
  return ids.has(request.id) ? toJson({ ...request, rules: undefined }) : bytes;
}
