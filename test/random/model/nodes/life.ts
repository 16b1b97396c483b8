// What the operators of a cluster do in its life, while clients use it and the simulation injects its faults.
import { expect } from 'vitest';

import type { LogPlan } from '../../../../src/core/facade.js';
import { changeConsumer } from '../../../../src/entries/control.js';
import type { MemoirError } from '../../../../src/entries/index.js';
import { checkClosing, checkEnd, checkLineage, checkSomePast, journalIn } from './checks.js';
import { Model } from './model.js';
import type { AppNode, Line } from './releases.js';
import { World } from './world.js';

interface Backup {
  /** A folder is restored with its history. */
  readonly source: Uint8Array | LogPlan;
  /** The last batch that the restored history lacks. */
  readonly offset: number;
  readonly journal: readonly Line[];
}

export interface Life {
  /** Of the last state. */
  readonly hash: string;
  /** The number of answered calls. */
  readonly answered: number;
  /** Whether a node has given up a copy of the history. */
  readonly hasGivenUp: boolean;
  /** Whether a node has activated a release in place. */
  readonly hasContinued: boolean;
}

/** @throws (rejects) if a check fails */
export async function live(seed: number): Promise<Life> {
  using world = new World(seed);
  const { random } = world;
  const mishap = async (): Promise<void> => {
    await checkSomePast(world);
    await random.pick([reboot, loseFolder, replaceNode, skewClock, deleteHistory])(world);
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
    const hasFolder = world.keepsHistory && random.bool(0.6);
    const backup = hasFolder ? await backUpFolder(world) : random.pick([early, await takeBackup(world)]);
    // The warning that the leader activates release 3 again.
    if (backup === early) world.injected.add('ReleaseDiffers');
    await restore(world, backup);
  }
  await upgrade(world, 4, { hasDuplicates: false });
  await mishap();
  await checkEnd(world);
  const hash = world.nodes[0]!.stateHash();
  await checkClosing(world);
  const calls = [...world.models.values(), world.model].flatMap((model) => model.calls);
  return {
    hash,
    answered: calls.filter(({ outcome }) => outcome === 'answered').length,
    hasGivenUp: world.hasGivenUp,
    hasContinued: [...world.servers.values()].some(({ hasContinued }) => hasContinued),
  };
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

export async function upgrade(
  world: World,
  release: number,
  { hasDuplicates }: { hasDuplicates: boolean },
): Promise<void> {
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
    await world.until('a visible failure', () => world.all((node) => node.status().activation?.state === 'failed'));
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
  await world.until('no pending activation', () => world.all((node) => node.status().activation === undefined));
  const hasSnapshot = (name: string): boolean => world.servers.get(name)!.snapshotRelease === release;
  await world.until(`snapshots of release ${release}`, () => world.cluster.names.every(hasSnapshot));
  // Raft has yet to sync the last one.
  await world.pass(200);
}

/** Keeps a node down while the others compact their logs. */
export async function reboot(world: World): Promise<void> {
  const { cluster, random } = world;
  const name = random.pick(cluster.names);
  cluster.crash(name);
  await world.pass(1000);
  const compactions = world.nodes.map((node) => node.consensus.compact(node.appliedIndex));
  void Promise.allSettled(compactions);
  await world.pass(300);
  await cluster.restart(name);
}

export async function loseFolder({ cluster, random, servers }: World): Promise<void> {
  const name = random.pick(cluster.names);
  cluster.crash(name);
  servers.get(name)!.loseFolder();
  await cluster.restart(name);
}

export async function replaceNode(world: World): Promise<void> {
  const { cluster, random, servers } = world;
  const name = random.pick(cluster.names);
  const server = servers.get(name)!;
  const index = await world.insist('a read', (node) => node.read(() => node.appliedIndex));
  cluster.replace(name);
  server.loseFolder();
  // Its program has another result for an old command, so it diverges unless it copies the results.
  if (world.keepsHistory)
    server.wrongId = world.model.calls.findLast(({ kind, outcome }) => kind === 'add' && outcome === 'answered')?.id;
  await cluster.restart(name);
  await world.until('a node that has caught up', () => (cluster.node(name)?.appliedIndex ?? 0) > index);
  server.wrongId = undefined;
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
  const { targets } = world;
  if (targets !== undefined) targets.isBrokerDown = true;
  await world.pass(500);
  const [index, offset] = await world.insist('a read', (node) =>
    node.read(() => [node.appliedIndex, node.store.head] as const),
  );
  for (const server of world.servers.values()) server.hasWholeHistory = false;
  world.floor = offset + 1;
  const attempt = (timeoutMs: number) => (node: AppNode) =>
    node.deleteHistory(index, { timeoutMs, waitForSubscribers: world.keepsHistory });
  if (targets !== undefined) {
    await world.finish('an early deletion', Promise.allSettled(world.nodes.slice(0, 1).map(attempt(1000))));
    // The messages that the leader holds in memory would hide a deletion.
    const { leader } = world.cluster;
    if (leader !== undefined) await deploy(world, leader, world.servers.get(leader)!.releases);
    targets.isBrokerDown = false;
  }
  await world.insist('a deleted history', attempt(5000));
  for (const node of world.nodes)
    if (node.status().state === 'running' && node.appliedIndex > index)
      expect(node.store.retainedFrom, `the history of ${node.consensus.id}`).toBeGreaterThanOrEqual(offset);
}

function takeBackup(world: World): Promise<Backup> {
  return world.insist('a backup', async (node) => {
    const [journal, snapshot] = await node.read((db) => [journalIn(db), node.store.snapshot()] as const);
    return { journal, offset: snapshot.offset, source: await snapshot.toBytes() };
  });
}

async function backUpFolder(world: World): Promise<Backup> {
  const journal = await checkLineage(world);
  const source = await world.insist('a copied folder', async (node) => {
    await node.read(() => undefined);
    return world.servers.get(node.consensus.id)!.copyFolder(node);
  });
  world.hasClients = true;
  return { journal, offset: world.floor - 1, source };
}

async function restore(world: World, { source, offset, journal }: Backup): Promise<void> {
  const keepHistory = !(source instanceof Uint8Array);
  await world.pass(1000);
  await checkLineage(world);
  const lineage: string = await world.insist('a read', (node) => node.read(() => node.store.lineage));
  world.models.set(lineage, world.model);
  world.model = new Model(world.model, journal);
  world.injected.add('LineageChanged').add('SubscriptionStuck').add('CopyOutdated');
  world.floor = offset + 1;
  await world.insist('a restore', (node) => node.restore(source, { timeoutMs: keepHistory ? 30_000 : 3000 }));
  world.hasClients = true;
  await world.until('a new lineage', () => world.all((node) => node.store.lineage !== lineage));
  await world.until('release 3', () => world.all((node) => node.status().release === 3));
  const seek = { name: 'broker', action: 'seek', after: offset } as const;
  if (world.keepsHistory && !keepHistory)
    await world.insist('a moved subscription', (node) => changeConsumer(node.store, seek));
  // After a restore, effects wait. An attempt whose outcome was unknown may have ended that.
  const isResumed = (failure: MemoirError): void => {
    if (failure.code !== 'OptionInvalid') throw failure;
  };
  await world.insist('resumed effects', (node) => node.effects.resume('bell', { from: 'earliest' }).catch(isResumed));
}
