import * as t from 'io-ts';
import { describe, expect, it } from 'vitest';

import { commandOn } from '../../../../../src/entries/commands.js';
import { table } from '../../../../../src/entries/index.js';
import { commands, definitions, tables } from '../../../../support/state-machines/batch-nodes.js';
import { deployingWorld } from '../../../../support/state-machines/deploys.js';
import { testCluster, v1, v2 } from '../../../../support/state-machines/nodes.js';

const indexed = (version: number) =>
  table(t.strict({ id: t.string, count: t.number }), {
    primaryKey: 'id',
    indexes: { [`unique${version}`]: { on: ['id', 'count'], unique: true } },
  });

describe.each<[string, (version: number) => object]>([
  ['their numbers', (release) => ({ release })],
  ['their definitions', (version) => ({ tables: { ...tables, counters: indexed(version) } })],
])('releases that differ in %s', (_, differenceOf) => {
  const releaseOf = (version: number) => ({
    commands: { ...commands, version: commandOn(tables)(t.null, () => version) },
    ...differenceOf(version),
  });

  /** Release 2 has replaced release 1, with which n1 has then returned. */
  async function withLeftover() {
    const world = await deployingWorld(releaseOf(1));
    const restart = (name: string, version: number) => world.restart(name, releaseOf(version));
    const leading = async (options?: object) => (await world.run('n2', 'version', null, options)).value;
    const states = () => world.cluster.names.map((name) => world.cluster.node(name)!.status().releaseState);
    await world.run('n1', 'count', 'x');
    for (const name of ['n2', 'n3']) await restart(name, 2);
    expect([await leading(), ...states()]).toEqual([1, 'active', 'pending', 'pending']);
    world.cluster.crash('n1');
    expect(await leading()).toBe(2);
    await restart('n1', 1);
    expect(states()).toEqual(['replaced', 'active', 'active']);
    return { ...world, restart, leading, states };
  }

  it('have different ids, which all members show', async () => {
    const { cluster } = await withLeftover();
    const ids = cluster.names.map((name) => cluster.node(name)!.status().releaseId);
    expect([ids[0] === ids[1], ids[1] === ids[2]]).toEqual([false, true]);
    const { members } = cluster.node('n2')!.status();
    expect(members.map(({ releaseId }) => releaseId)).toEqual(ids);
  });

  it('do not let the replaced one lead during the next deploy', async () => {
    const { cluster, open, errors } = testCluster();
    const start = (id: string, version: number) => open(id, { ...definitions, ...releaseOf(version) });
    const first = await start('n1', 1);
    await first.run('count', 'x');
    const [second, third] = [await start('n2', 2), await start('n3', 2)];
    await first.close();
    await second.waitForRelease();
    await (await start('n1', 1)).read(() => undefined);
    await second.close();
    const upgraded = await start('n2', 3);
    await upgraded.read(() => undefined);
    await third.waitForRelease();
    // The next member after n3 is n1.
    await third.close();
    const { value } = await upgraded.run('version', null, { timeoutMs: 60_000 });
    expect([value, cluster.leader, errors]).toEqual([3, 'n2', []]);
  });

  it('tell a node with an empty disk that its release is replaced', async () => {
    const { cluster, restart, running, until, wipe } = await withLeftover();
    for (const name of cluster.names) await until((await running(name)).consensus.compact(Infinity));
    wipe('n1');
    await restart('n1', 1);
    expect(cluster.node('n1')!.status().releaseState).toBe('replaced');
  });

  it('can be rolled back, and deployed again', async () => {
    const { restart, leading, states } = await withLeftover();
    await restart('n2', 1);
    expect(await leading()).toBe(2);
    await restart('n3', 1);
    expect([await leading(), ...states()]).toEqual([1, 'active', 'active', 'active']);
    for (const name of ['n1', 'n2', 'n3']) await restart(name, 2);
    expect(await leading()).toBe(2);
  });
});

it('takes no commands, and says why, while only a minority with a replaced release could lead', async () => {
  const { open, openThree } = testCluster();
  for (const release of [1, 2]) {
    const nodes = await openThree({ ...v1, release });
    await nodes[0].run('add', { id: `job ${release}`, name: '' });
    for (const node of nodes) await node.close();
  }
  const first = await open('n1', v1);
  // The jobs have the same name, which this release refuses.
  const unfit = await open('n2', { ...v2, release: 3 });
  const problem = expect.stringContaining('a deploy has replaced the release of the leader');
  await expect.poll(() => first.status().activation, { timeout: 20_000 }).toMatchObject({ state: 'failed', problem });
  await expect(first.run('count', null, { timeoutMs: 100 })).rejects.toMatchObject({ code: 'LogRefused' });
  await unfit.close();
  await open('n2', v1);
  expect(await first.run('count', null)).toMatchObject({ value: 1n });
});
