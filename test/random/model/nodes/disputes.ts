// The life of a cluster with `onDivergence: 'stop-disputed'` whose nodes all differ, stop, and are repaired. The
// simulation's elections, crashes and partitions continue throughout.
import { expect } from 'vitest';

import type { MemoirError } from '../../../../src/entries/index.js';
import { checkClosing, checkEnd } from './checks.js';
import { untilAllAgree } from './divergence.js';
import { reboot } from './life.js';
import type { AppNode, View } from './releases.js';
import { World } from './world.js';

/** The first release with the projections that `checkEnd` reads. */
const RELEASE = 3;

const emailsIn = (db: View): readonly string[] => [...db.users.scan()].map(({ email }) => email);

/** Resolves with false if the node has stopped. */
async function isAnswered(call: Promise<unknown>): Promise<boolean> {
  try {
    await call;
    return true;
  } catch (error) {
    if ((error as MemoirError).reason === 'NodeDiverged') return false;
    throw error;
  }
}

/** @param seed one whose nodes all have folders */
export async function liveWithStop(seed: number): Promise<void> {
  using world = new World(seed);
  for (const [name, server] of world.servers) {
    server.releases = [RELEASE];
    server.machine = name;
    server.onDivergence = 'stop-disputed';
  }
  await untilAllAgree(world);
  world.injected.add('NodeDiverged');
  // A node can skip a command by a snapshot, so there are several.
  for (let i = 0; !world.nodes.some((node) => node.status().dispute?.awaited.length === 0); i++) {
    expect(i, 'the difference is noticed').toBeLessThan(30);
    await world.insist('a user', (node) => isAnswered(node.run('register', { id: `user${i}`, email: `${i}@` })));
    await world.pass(1000);
  }
  await checkStopped(world);
  await reboot(world);
  await checkStopped(world);

  world.injected.add('LineageChanged').add('CopyOutdated');
  const emails = await world.insist('a repair', async (node) => {
    const own = node.store.read(emailsIn);
    await node.repair({ timeoutMs: 10_000 });
    return own;
  });
  await untilAllAgree(world);
  world.injected.delete('NodeDiverged');
  await checkEnd(world);
  for (const node of world.nodes)
    expect(node.store.read(emailsIn), 'the chosen state').toEqual(expect.arrayContaining([...emails]));
  await checkClosing(world);
}

/** Once all nodes know that they are disputed, none answers, and no effect runs. */
async function checkStopped(world: World): Promise<void> {
  await world.until('the stop of all', () => world.all((node) => node.status().agreement === 'disputed'));
  const { size } = world.rung;
  const calls = [
    (node: AppNode) => node.run('lease', { id: 'refused', ms: 1 }),
    (node: AppNode) => node.read(() => 0),
    (node: AppNode) => node.watch(() => 0, { since: 0, timeoutMs: 0 }),
  ];
  for (const call of calls) {
    expect(await world.insist('a refusal', (node) => isAnswered(call(node)))).toBe(false);
    await world.pass(700);
  }
  expect(world.rung.size, 'the effects are paused').toBe(size);
}
