// The life of a cluster in which one node has another handler, with the simulation's elections, crashes and partitions.
import { expect } from 'vitest';

import { checkClosing, checkEnd } from './checks.js';
import { deploy, reboot } from './life.js';
import type { AppNode } from './releases.js';
import { World } from './world.js';

/** The first release with the projections that `checkEnd` reads. */
const RELEASE = 3;

const idsWith = (node: AppNode, wanted: string): string =>
  node
    .status()
    .members.flatMap(({ id, agreement }) => (agreement === wanted ? id : []))
    .join();

/** @param seed one whose nodes all have folders @returns whether a majority has judged the node */
export async function liveWithDivergence(seed: number): Promise<boolean> {
  using world = new World(seed);
  const { cluster, random, servers } = world;
  const odd = random.pick(cluster.names);
  servers.get(odd)!.hasWrongEmails = true;
  for (const server of servers.values()) {
    server.releases = [RELEASE];
    server.onDivergence = random.pick(['stop', 'continue']);
  }
  await untilAllAgree(world);
  world.injected.add('NodeDiverged');
  if (random.bool(0.5)) await world.until('the odd leader', () => cluster.leader === odd || handOver(world));
  // The odd node can skip a command by a snapshot, so there are several.
  const isJudged = (node: AppNode) => idsWith(node, 'diverged') !== '';
  const isUndecidable = (node: AppNode) => node.status().dispute?.awaited.length === 0;
  const ids: string[] = [];
  while (!world.nodes.some((node) => isJudged(node) || isUndecidable(node))) {
    const id = `user${ids.length}`;
    expect(ids.push(id), 'the difference is noticed').toBeLessThan(30);
    await world.insist('a user', (node) => node.run('register', { id, email: id }));
    await world.pass(1000);
  }
  const isWrong = (node: AppNode) => [...node.store.now().users.scan()].some(({ id, email }) => email !== id);
  const hasVerdict = world.nodes.some(isJudged);
  if (hasVerdict) {
    await deploy(world, odd, [RELEASE]);
    await reboot(world);
    await world.pass(2000);
  }

  world.hasFaults = false;
  await world.pass(2000);
  await cluster.settle();
  await world.pass(3000);
  const wrong = world.nodes.filter(isWrong).map(({ consensus }) => consensus.id);
  for (const node of world.nodes) {
    const expected = isWrong(node) ? ['diverged', 'disputed'] : ['agrees', 'unconfirmed', 'disputed'];
    expect(expected, `the verdict on ${node.consensus.id}`).toContain(node.status().agreement);
    expect(idsWith(node, 'diverged'), 'all nodes have the same verdict').toBe(idsWith(world.nodes[0]!, 'diverged'));
  }
  if (!hasVerdict) return false;
  expect(wrong, 'the leader is healthy').not.toContain(cluster.leader);
  for (const name of new Set([odd, ...wrong])) await replace(world, name);
  await untilAllAgree(world);
  world.injected.delete('NodeDiverged');
  await checkEnd(world);
  for (const node of world.nodes) expect([isWrong(node), node.store.now().users.size]).toEqual([false, ids.length]);
  await checkClosing(world);
  return true;
}

/** Asks the leader to step down. Returns false, for use in a condition. */
function handOver({ cluster }: World): false {
  if (cluster.leader !== undefined)
    cluster
      .node(cluster.leader)
      ?.consensus.transferLeadership()
      .catch(() => undefined);
  return false;
}

export function untilAllAgree(world: World): Promise<void> {
  const all = world.cluster.names.join();
  return world.until('the agreement of all', () => world.all((node) => idsWith(node, 'agrees') === all));
}

async function replace(world: World, name: string): Promise<void> {
  const { cluster, servers } = world;
  cluster.replace(name);
  servers.get(name)!.loseFolder();
  servers.get(name)!.hasWrongEmails = false;
  await cluster.restart(name);
  await world.until(`a running ${name}`, () => cluster.node(name)?.status().state === 'running');
}
