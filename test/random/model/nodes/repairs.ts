// The life of a cluster whose nodes word their errors differently, then all differ, and are repaired. The simulation's
// elections, crashes and partitions also hit the repair.
import { expect } from 'vitest';

import { getTimer, readAt } from '../../../../src/entries/index.js';
import { checkClosing, checkEnd } from './checks.js';
import { untilAllAgree } from './divergence.js';
import { reboot } from './life.js';
import type { AppNode, View } from './releases.js';
import { World } from './world.js';

/** The first release with the projections that `checkEnd` reads. */
const RELEASE = 3;

const emailsIn = (db: View): readonly string[] => [...db.users.scan()].map(({ email }) => email);

/** @param seed one whose nodes all have folders */
export async function liveWithRepair(seed: number): Promise<void> {
  using world = new World(seed);
  for (const [name, server] of world.servers) {
    server.releases = [RELEASE];
    server.machine = name;
  }
  await untilAllAgree(world);
  await parkTimers(world);

  world.injected.add('NodeDiverged');
  // A node can skip a command by a snapshot, so there are several.
  let offset = 0;
  let since = 0;
  for (let i = 0; !world.nodes.some((node) => node.status().dispute?.awaited.length === 0); i++) {
    expect(i, 'the difference is noticed').toBeLessThan(30);
    ({ offset, index: since } = await world.insist('a user', (node) =>
      node.run('register', { id: `user${i}`, email: `${i}@` }),
    ));
    await world.pass(1000);
  }
  world.injected.add('LineageChanged').add('CopyOutdated');
  const emails = await world.insist('a repair', async (node) => {
    const own = await node.read(emailsIn);
    await node.repair({ timeoutMs: 10_000 });
    return own;
  });
  await untilAllAgree(world);
  world.injected.delete('NodeDiverged');
  await world.insist('a watch from before the repair', (node) => node.watch(() => 0, { since, timeoutMs: Infinity }));
  await checkEnd(world);
  const past = (node: AppNode) => world.finish('the past', readAt(node.store, offset, emailsIn));
  for (const node of world.nodes) {
    expect(node.store.read(emailsIn), 'the chosen state').toEqual(emails);
    if (world.keepsHistory) expect(await past(node), 'the chosen history').toEqual(emails);
  }
  await checkClosing(world);
}

/** Any alarm fails the test here. */
async function parkTimers(world: World): Promise<void> {
  world.injected.add('TimerParked');
  const errorsOf = (key: string) =>
    world.nodes.map((node) => node.store.read((db) => getTimer(db, key)?.parked?.error));
  const texts = new Set<string | undefined>();
  for (let i = 0; i < 3 || texts.size < 2; i++) {
    const key = `broken${i % 2}`;
    await world.insist('a timer', (node) => node.run('break', key));
    await world.pass(500);
    await world.until('a parked timer', () => world.all(() => !errorsOf(key).includes(undefined)));
    for (const text of errorsOf(key)) texts.add(text?.split(' ').at(-1));
    if (i === 1) await reboot(world);
  }
  await world.pass(1500);
  await untilAllAgree(world);
}
