import type { RequestListener } from 'node:http';

import type { StoreStats } from 'memoir';
import type { NodeStatus } from 'memoir/fsm';
import type { StoreMetrics } from 'memoir/metrics';
import type { RaftConsensus } from 'memoir/raft';

interface Node {
  readonly consensus: RaftConsensus;
  readonly store: { stats(): StoreStats };
  status(): NodeStatus;
}

/** Serves the probes and the metrics. They need no login, so keep their port private. */
export function adminHandler(node: Node, metrics: StoreMetrics): RequestListener {
  return ({ url }, response) => {
    const [path] = url!.split('?');
    const answer = (isOk: boolean) =>
      response.writeHead(isOk ? 200 : 503, { 'content-type': 'application/json' }).end(JSON.stringify(node.status()));
    if (path === '/health') answer(isAlive(node));
    else if (path === '/health/deliveries') answer(node.store.stats().effects.every(({ parked }) => parked === 0));
    else if (path === '/ready') isReady(node).then(answer, () => answer(false));
    else if (path === '/metrics') response.setHeader('content-type', metrics.contentType).end(metrics.text());
    else response.writeHead(404).end();
  };
}

/** A restart does not help a node that is waiting for its peers, or catching up. */
function isAlive(node: Node): boolean {
  return node.status().state !== 'halted';
}

/**
 * A rolling update stops the next node as soon as this one is ready, so it must have caught up, and have its vote.
 * Do not wait for `node.waitForRelease()` here: that resolves only after the last old node has stopped.
 */
async function isReady(node: Node): Promise<boolean> {
  const { members, joinProblem } = await node.consensus.status();
  const { id, state } = node.status();
  return state === 'running' && !joinProblem && members.some((member) => member.id === id && member.isVoter);
}
