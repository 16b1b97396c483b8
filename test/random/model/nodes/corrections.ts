// The life of a cluster whose leader undoes, merges and erases, under load and with injected faults.
import { expect } from 'vitest';

import type { MemoirError } from '../../../../src/entries/index.js';
import { checkClosing, checkEnd } from './checks.js';
import { checkConsumers, eraseUsers } from './erasures.js';
import { loseFolder, reboot, replaceNode, upgrade } from './life.js';
import type { AppNode } from './releases.js';
import { World } from './world.js';

const CORRECTIONS = 8;

/** Returns the number of undos and merges that have succeeded. @throws (rejects) if a check fails */
export async function liveWithCorrections(seed: number): Promise<number> {
  using world = new World(seed);
  const { random } = world;
  await world.pass(1000);
  const [live, late] = [world.addLedger(), world.addLedger()];
  for (const release of [2, 3, 4]) await upgrade(world, release);
  /** By user, whether the correction has deleted the row. An unknown outcome is left out. */
  const deleted = new Map<string, boolean>();
  for (let i = 0; i < CORRECTIONS; i++) await correct(world, `before${i}`, deleted);
  // This ledger resumes from a position before both erasures.
  late.isPaused = true;
  await eraseUsers(world, 'first');
  if (world.keepsHistory) {
    await upgrade(world, 5);
    const first = await world.insist('the rebuild', async (node) => {
      await node.waitForRebuilds();
      return await node.read((db) => db.recent.get('all')?.first);
    });
    expect(first).toBe(0);
  }
  await random.pick([reboot, loseFolder, replaceNode])(world);
  for (let i = 0; i < CORRECTIONS; i++) await correct(world, `after${i}`, deleted);
  await eraseUsers(world, 'second');
  late.isPaused = false;
  await checkEnd(world);
  await checkConsumers(world, [live, late, world.addLedger()]);
  for (const { store } of world.nodes)
    expect(new Map(Array.from(deleted.keys(), (id) => [id, !store.now().users.has(id)]))).toEqual(deleted);
  await checkClosing(world);
  return [...deleted.values()].filter(Boolean).length;
}

/** Registers a user, and tries once to take that back. */
async function correct(world: World, prefix: string, deleted: Map<string, boolean>): Promise<void> {
  const { cluster, random } = world;
  let id = prefix;
  // After an unknown outcome, the same row again would be no change to undo.
  const { offset } = await world.insist('a user', (node) => node.run('register', { id: (id += '+'), email: id }));
  const options = { timeoutMs: random.pick([300, 3000]) };
  const merge = async (node: AppNode): Promise<unknown> => {
    await node.read(() => undefined, options);
    using fork = await node.store.fork();
    fork.transact((tx) => tx.users.delete(id));
    return await node.merge(fork, options);
  };
  await world.until('a leader', () => cluster.leader !== undefined && cluster.node(cluster.leader) !== undefined);
  const leader = cluster.node(cluster.leader!)!;
  const call = random.bool(0.5) ? leader.undo(offset, options) : merge(leader);
  const [outcome] = await world.finish('a correction', Promise.allSettled([call]));
  const code = outcome.status === 'rejected' ? (outcome.reason as MemoirError).code : 'none';
  expect(['none', 'LogRefused', 'OutcomeUnknown', 'StoreClosed', 'WaitAborted']).toContain(code);
  if (code !== 'OutcomeUnknown') deleted.set(id, code === 'none');
}
