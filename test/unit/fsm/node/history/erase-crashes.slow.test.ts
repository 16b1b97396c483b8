import { expect, it } from 'vitest';

import { readAt } from '../../../../../src/entries/index.js';
import type { AppNode, View } from '../../../../random/model/nodes/releases.js';
import { World } from '../../../../random/model/nodes/world.js';
import { randomSeed } from '../../../../support/random/random-seed.js';

const ADDRESS = 'ada@example.org';

/** Each step shows in a path on the leader's disk. */
const STEPS = {
  'copies its folder': /erasure-copy\.tmp\/log/,
  'rewrites the copy': /erasure-copy\.tmp\/replace-/,
  'stores the erased history': /erasure-history\.tmp/,
  'waits for the members': /erasure-[0-9a-f]{32}/,
  'begins to switch': /memoir-erased/,
  'removes its old files': /history-replacing/,
  'moves the new files': /history-next/,
};

const CASES = Object.entries(STEPS).flatMap(([step, path]) =>
  ['the leader', 'every node'].map((victim) => ({ victim, step, path })),
);

function filesOf({ servers }: World, isWanted: (path: string, bytes: Buffer) => boolean): readonly string[] {
  return [...servers.values()].flatMap(({ disk }) =>
    disk!.paths.filter((path) => isWanted(path, Buffer.from(disk!.bytesOf(path)))),
  );
}

it.each(CASES)('keeps the history if $victim loses power while the leader $step', async ({ victim, path }) => {
  // With these seeds, all nodes have folders.
  using world = new World(3 * randomSeed + 1);
  const { cluster, servers } = world;
  world.hasFaults = false;
  world.hasClients = false;
  world.injected.add('LineageChanged');
  const { offset } = await world.insist('a user', (node) => node.run('register', { id: 'ada', email: ADDRESS }));
  const erase = (node: AppNode) => node.erase({ table: 'users', key: 'ada' }, { fields: { email: 'erased' } });
  async function expectEmail(email: string): Promise<void> {
    await world.until('no copies', () => filesOf(world, (one) => one.includes('erasure-')).length === 0);
    for (const { store } of world.nodes)
      expect(
        await world.finish(
          'the past',
          readAt(store, offset, (db: View) => db.users.get('ada')!.email),
        ),
      ).toBe(email);
  }

  const leader = cluster.leader!;
  const outcome = Promise.allSettled([erase(cluster.node(leader)!)]);
  for (const end = cluster.now + 10_000; !servers.get(leader)!.disk!.paths.some((one) => path.test(one));) {
    expect(cluster.now).toBeLessThan(end);
    await cluster.run(2);
  }
  const down = victim === 'the leader' ? [leader] : cluster.names;
  for (const name of down) cluster.crash(name);
  expect(await world.finish('the call', outcome)).toMatchObject([{ status: 'rejected' }]);
  // The others continue without the only node that has erased.
  if (down.length === 1) await world.insist('a command', (node) => node.run('register', { id: 'bob', email: 'bob' }));
  for (const name of down) await cluster.restart(name);
  await world.until('running nodes', () => world.all((node) => node.status().state === 'running'));

  if (!world.nodes[0]!.store.lastErasure) {
    await expectEmail(ADDRESS);
    await world.insist('an erasure', erase);
  }
  await world.until('all purges', () => world.nodes[0]!.status().members.every(({ erasedBefore }) => erasedBefore));
  expect(filesOf(world, (_, bytes) => bytes.includes(ADDRESS))).toEqual([]);
  await expectEmail('erased');
  await world.until('equal hashes', () => new Set(world.nodes.map((node) => node.stateHash())).size === 1);
  expect([...servers.values()].flatMap(({ leaks }) => leaks)).toEqual([]);
});
