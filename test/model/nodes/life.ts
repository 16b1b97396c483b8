// What the operators of a cluster do in its life, while clients use it and the simulation injects its faults.
import { expect } from 'vitest';

import type { MemoirError } from '../../../src/entries/index.js';
import { checkEnd, checkLineage, checkSomePast, journalIn } from './checks.js';
import { Model } from './model.js';
import type { Line } from './releases.js';
import { World } from './world.js';

interface Backup {
  readonly bytes: Uint8Array;
  readonly journal: readonly Line[];
}

/** Returns the hash of the last state, and the number of answered calls. @throws (rejects) if a check fails */
export async function live(seed: number): Promise<{ readonly hash: string; readonly answered: number }> {
  using world = new World(seed);
  const { random } = world;
  const mishap = async (): Promise<void> => {
    await checkSomePast(world);
    await random.pick([loseFolder, replaceNode, skewClock, deleteHistory])(world);
    await world.pass(random.below(1500));
  };
  await world.pass(1500);
  await mishap();
  await upgrade(world, 2, { hasDuplicates: random.bool(0.5) });
  await mishap();
  const early = await takeBackup(world);
  await upgrade(world, 3, { hasDuplicates: false });
  await mishap();
  if (random.bool(0.6)) {
    const backup = random.pick([early, await takeBackup(world)]);
    // The warning that the leader activates release 3 again.
    if (backup === early) world.injected.add('ReleaseDiffers');
    await restore(world, backup);
  }
  await mishap();
  await checkEnd(world);
  const calls = [...world.models.values(), world.model].flatMap((model) => model.calls);
  return { hash: world.nodes[0]!.stateHash(), answered: calls.filter(({ outcome }) => outcome === 'answered').length };
}

/** Closes a node or kills it, and starts another program. */
export async function deploy(world: World, name: string, releases: readonly number[]): Promise<void> {
  const { cluster, random } = world;
  const node = cluster.node(name);
  if (node !== undefined && random.bool(0.7)) await world.finish('a closed node', node.close());
  cluster.crash(name);
  world.servers.get(name)!.releases = releases;
  await cluster.restart(name);
  await world.pass(random.below(800));
}

async function upgrade(world: World, release: number, { hasDuplicates }: { hasDuplicates: boolean }): Promise<void> {
  const { cluster, random } = world;
  if (hasDuplicates) {
    for (const id of ['ada', 'bob']) await world.insist('a user', (node) => node.run('register', { id, email: 'a@b' }));
    world.injected.add('ReleaseInactive');
  }
  const [first, ...others] = cluster.names as [string, ...string[]];
  if (random.bool(0.5)) {
    const before = world.servers.get(first)!.releases;
    await deploy(world, first, [release - 1, release]);
    await deploy(world, first, before);
  }
  for (const name of [...others, first]) await deploy(world, name, [release - 1, release]);
  if (hasDuplicates) {
    await world.until('a failed trial', () => world.reported.some(({ reason }) => reason === 'ReleaseInactive'));
    expect(world.nodes.filter((node) => node.status().release === release)).toEqual([]);
    await deploy(world, first, [release - 1]);
    await deploy(world, first, [release - 1, release]);
    await world.insist('a deleted user', (node) => node.run('unregister', 'bob'));
    await world.insist('an activation', (node) => node.activate());
  }
  await untilActive(world, release);
}

/** Until a node has a snapshot of the release, it needs the one before for its log. */
async function untilActive(world: World, release: number): Promise<void> {
  await world.until(`release ${release}`, () => world.all((node) => node.status().release === release));
  const hasSnapshot = (name: string): boolean => world.servers.get(name)!.snapshotRelease === release;
  await world.until(`snapshots of release ${release}`, () => world.cluster.names.every(hasSnapshot));
  // Raft has yet to sync the last one.
  await world.pass(200);
}

async function loseFolder({ cluster, random, servers }: World): Promise<void> {
  const name = random.pick(cluster.names);
  cluster.crash(name);
  servers.get(name)!.loseFolder();
  await cluster.restart(name);
}

async function replaceNode(world: World): Promise<void> {
  const { cluster, random, servers } = world;
  const name = random.pick(cluster.names);
  const index = await world.insist('a read', (node) => node.read(() => node.appliedIndex));
  cluster.replace(name);
  servers.get(name)!.loseFolder();
  await cluster.restart(name);
  await world.until('a node that has caught up', () => (cluster.node(name)?.appliedIndex ?? 0) > index);
}

async function skewClock(world: World): Promise<void> {
  const { cluster, random } = world;
  const name = cluster.leader ?? random.pick(cluster.names);
  const server = world.servers.get(name)!;
  world.injected.add(`${name} ClockSkewed`);
  server.skewMs = random.pick([-3_600_000, 3_600_000]);
  await world.pass(2500);
  server.skewMs = 0;
  // Until a node reports again, the leader counts its wrong clock.
  await world.pass(3000);
}

async function deleteHistory(world: World): Promise<void> {
  const [index, offset] = await world.insist('a read', (node) =>
    node.read(() => [node.appliedIndex, node.store.head] as const),
  );
  for (const server of world.servers.values()) server.hasWholeHistory = false;
  await world.insist('a deleted history', (node) => node.deleteHistory(index, { timeoutMs: 5000 }));
  for (const node of world.nodes)
    if (node.status().state === 'running' && node.appliedIndex > index)
      expect(node.store.retainedFrom, `the history of ${node.consensus.id}`).toBeGreaterThanOrEqual(offset);
}

function takeBackup(world: World): Promise<Backup> {
  return world.insist('a backup', async (node) => {
    const [journal, snapshot] = await node.read((db) => [journalIn(db), node.store.snapshot()] as const);
    return { journal, bytes: await snapshot.toBytes() };
  });
}

async function restore(world: World, { bytes, journal }: Backup): Promise<void> {
  await world.pass(1000);
  await checkLineage(world);
  const lineage: string = await world.insist('a read', (node) => node.read(() => node.store.lineage));
  world.models.set(lineage, world.model);
  world.model = new Model(world.model, journal);
  world.injected.add('LineageChanged');
  await world.insist('a restore', (node) => node.restore(bytes, { timeoutMs: 3000 }));
  world.hasClients = true;
  await world.until('a new lineage', () => world.all((node) => node.store.lineage !== lineage));
  await world.until('release 3', () => world.all((node) => node.status().release === 3));
  // After a restore, effects wait. An attempt whose outcome was unknown may have ended that.
  const isResumed = (failure: MemoirError): void => {
    if (failure.code !== 'OptionInvalid') throw failure;
  };
  await world.insist('resumed effects', (node) => node.effects.resume('bell', { from: 'earliest' }).catch(isResumed));
}
