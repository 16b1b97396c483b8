// What the operators of a cluster do in its life, while clients use it and the simulation injects its faults.
import { expect } from 'vitest';

import type { LogPlan } from '../../../../src/core/facade.js';
import type { Rejection } from '../../../../src/entries/commands.js';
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
  await (random.bool(0.5) ? upgradeWithDuplicates(world) : upgrade(world, 2));
  await mishap();
  const early = await takeBackup(world);
  await upgrade(world, 3);
  await mishap();
  const restoresLast = random.bool(0.5);
  if (restoresLast) await upgrade(world, 4);
  if (random.bool(0.6)) {
    const hasFolder = world.keepsHistory && random.bool(0.6);
    await restore(world, hasFolder ? await backUpFolder(world) : random.pick([early, await takeBackup(world)]));
  }
  if (!restoresLast) await upgrade(world, 4);
  await mishap();
  await checkEnd(world);
  const hash = world.nodes[0]!.stateHash();
  await checkClosing(world);
  const calls = [...world.models.values(), world.model].flatMap((model) => model.calls);
  return {
    hash,
    answered: calls.filter(({ outcome }) => outcome === 'answered').length,
    hasGivenUp: world.hasGivenUp,
  };
}

/** Closes a node or kills it, and starts another program. */
async function deploy(world: World, name: string, release: number): Promise<void> {
  const { cluster, random } = world;
  const node = cluster.node(name);
  if (node !== undefined && random.bool(0.7)) await world.finish('a closed node', node.close());
  cluster.crash(name);
  world.servers.get(name)!.release = release;
  await cluster.restart(name);
  await world.pass(random.below(800));
}

/** Restarts the nodes one by one. Sometimes it first upgrades all but one, and rolls them back. */
export async function upgrade(world: World, release: number): Promise<void> {
  const { cluster, random } = world;
  if (random.bool(0.5)) await tryAndRollBack(world, release);
  world.release = release;
  for (const name of cluster.names) await deploy(world, name, release);
  await untilDeployed(world);
}

async function tryAndRollBack(world: World, release: number): Promise<void> {
  const { cluster, random } = world;
  const spared = (cluster.spared = random.pick(cluster.names));
  cluster.heal();
  await world.until(`a running ${spared}`, () => cluster.node(spared)?.status().state === 'running');
  const others = cluster.names.filter((name) => name !== spared);
  for (const name of others) await deploy(world, name, release);
  const isAwaited = (): boolean => cluster.node(spared)!.status().activation?.awaited.join() === spared;
  await world.until('a deploy that waits for the last old voter', isAwaited);
  await world.insist('a command during the deploy', (node) => node.run('lease', { id: 'deploying', ms: 100 }));
  for (const name of others) await deploy(world, name, release - 1);
  cluster.spared = undefined;
}

/** The data do not fit the unique index of the second release, until a member with the first one has changed them. */
async function upgradeWithDuplicates(world: World): Promise<void> {
  const { cluster, random } = world;
  for (const id of ['ada', 'bob']) await world.insist('a user', (node) => node.run('register', { id, email: 'a@b' }));
  world.injected.add('ReleaseDiffers').add('NodeStale');
  for (const name of cluster.names) await deploy(world, name, 2);
  const isExplained = (node: AppNode): boolean => node.status().problem?.includes('byEmail') === true;
  await world.until('a visible failure', () => world.all(isExplained));
  const rescuer = random.pick(cluster.names);
  await deploy(world, rescuer, 1);
  await world.insist('a deleted user', (node) => node.run('unregister', 'bob'));
  world.release = 2;
  cluster.spared = rescuer;
  for (const name of cluster.names.filter((one) => one !== rescuer)) await restartFit(world, name);
  cluster.spared = undefined;
  await restartFit(world, rescuer);
  await untilDeployed(world);
  for (const reason of ['ReleaseDiffers', 'NodeStale']) world.injected.delete(reason);
}

/** The node's folder, or Raft's snapshot, may end with the duplicates. It must run once it has caught up. */
async function restartFit(world: World, name: string): Promise<void> {
  await deploy(world, name, 2);
  await world.until(`a start of ${name}`, () => world.cluster.node(name)?.status().state === 'running');
}

async function untilDeployed(world: World): Promise<void> {
  await world.insist(`release ${world.release}`, (node) => node.waitForRelease());
  const isDone = (node: AppNode): boolean => node.status().state === 'running' && !node.status().activation;
  await world.until('the end of the deploy', () => world.all(isDone));
}

/** Keeps a node down while the others compact their logs. */
export async function reboot(world: World): Promise<void> {
  const { cluster, random } = world;
  const name = random.pick(cluster.names);
  cluster.crash(name);
  await world.pass(1000);
  const compactions = world.nodes.map((node) => node.consensus.compact(Infinity));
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
  const { targets } = world;
  if (targets !== undefined) targets.isBrokerDown = true;
  const secrets = await rememberSecrets(world);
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
    if (leader !== undefined) await deploy(world, leader, world.servers.get(leader)!.release);
    targets.isBrokerDown = false;
  }
  await world.insist('a deleted history', attempt(5000));
  for (const node of world.nodes)
    if (node.status().state === 'running' && node.appliedIndex > index)
      expect(node.store.retainedFrom, `the history of ${node.consensus.id}`).toBeGreaterThanOrEqual(offset);
  for (const { id, isAccepted, secret } of secrets) {
    const data = { outcome: isAccepted ? 'accepted' : 'rejected' };
    const repetition = world.insist('a repetition', (node) => node.run('secret', isAccepted, { id }));
    await expect(repetition).rejects.toMatchObject({ code: 'OffsetCompacted', reason: 'ResultDeleted', data });
    for (const [name, server] of world.servers) expect(server.filesWith(secret), `the files of ${name}`).toEqual([]);
  }
}

/** Runs a command that is accepted and one that is rejected, whose ids remember their results. */
async function rememberSecrets(world: World) {
  const secrets: { readonly id: string; readonly isAccepted: boolean; readonly secret: string }[] = [];
  const dataOf = (error: Rejection) => {
    if (error.code !== 'Secret') throw error;
    return { value: error.data };
  };
  for (const isAccepted of [true, false]) {
    const id = `${isAccepted} ${world.cluster.now}`;
    const { value } = await world.insist('a secret', (node) => node.run('secret', isAccepted, { id }).catch(dataOf));
    secrets.push({ id, isAccepted, ...(value as { readonly secret: string }) });
  }
  return secrets;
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
  for (const server of world.servers.values()) server.hasWholeHistory &&= offset === 0;
  await world.insist('a restore', (node) => node.restore(source, { timeoutMs: keepHistory ? 30_000 : 3000 }));
  world.hasClients = true;
  await world.until('a new lineage', () => world.all((node) => node.store.lineage !== lineage));
  const seek = { name: 'broker', action: 'seek', after: offset } as const;
  if (world.keepsHistory && !keepHistory)
    await world.insist('a moved subscription', (node) => changeConsumer(node.store, seek));
  // After a restore, effects wait. An attempt whose outcome was unknown may have ended that.
  const isResumed = (failure: MemoirError): void => {
    if (failure.code !== 'OptionInvalid') throw failure;
  };
  await world.insist('resumed effects', (node) => node.effects.resume('bell', { from: 'earliest' }).catch(isResumed));
}
