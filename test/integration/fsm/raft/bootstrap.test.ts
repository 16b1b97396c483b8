import { beforeAll, describe, expect, it } from 'vitest';

import type { RaftOptions } from '../../../../src/entries/raft.js';
import {
  buildRaftd,
  leaderOf,
  propose,
  raftNodes,
  until,
  untilVoters,
  type Id,
  type TestNode,
} from '../../../support/state-machines/raft-nodes.js';

beforeAll(buildRaftd, 120_000);

type Nodes = Awaited<ReturnType<typeof raftNodes>>;

const FIRST_IDS = ['a', 'b', 'c'] as const;
const MUST_BE_ALONE = /"a" cannot share a cluster with other members.*addresses in join/;

/** Waits until the node reports why it has no cluster, and checks that it accepts no entry. */
async function expectWaiting(node: TestNode, problem: string | RegExp): Promise<void> {
  await until(async () => expect((await node.raft.status()).joinProblem).toMatch(problem));
  expect(await node.raft.status()).toMatchObject({ term: 0, members: [] });
  await expect(propose(node, 'lost')).rejects.toMatchObject({ code: 'LogRefused' });
}

describe.each<[string, (nodes: Nodes) => Partial<RaftOptions>]>([
  ['bootstrap: true', () => ({ bootstrap: true })],
  ['a bootstrap of itself', ({ addresses }) => ({ bootstrap: { a: addresses.a } })],
  ['only its own address in join', ({ addresses }) => ({ bootstrap: true, join: [addresses.a] })],
])('a node with %s', (_, optionsOf) => {
  it('admits members only after a restart with join, and then refuses its first options', async () => {
    const nodes = await raftNodes();
    const first = await nodes.alone(optionsOf(nodes));
    await propose(first, 'kept');
    const joining = await nodes.start('b', { join: [nodes.addresses.a] });
    await expectWaiting(joining, MUST_BE_ALONE);
    await first.raft.close();

    const restarted = await nodes.start('a', { join: [nodes.addresses.b] });
    await untilVoters([restarted, joining], ['a', 'b']);
    await until(() => expect(joining.listener.texts).toEqual(['kept']));
    await restarted.raft.close();
    const refusal = { code: 'OptionInvalid', message: expect.stringMatching(MUST_BE_ALONE) };
    await expect(nodes.start('a', optionsOf(nodes))).rejects.toMatchObject(refusal);
  });
});

it('refuses bootstrap: true if only a snapshot lists the other members', async () => {
  const nodes = await raftNodes();
  const [leader] = await nodes.three();
  await leader.raft.compact(await propose(leader, 'covered'));
  await leader.raft.close();
  const start = nodes.start(leader.raft.id as Id, { bootstrap: true });
  await expect(start).rejects.toThrow('cannot share a cluster');
});

it.each<[string, (nodes: Nodes) => Partial<RaftOptions>]>([
  ['a bootstrap of all members', ({ founders }) => ({ bootstrap: founders })],
  ['bootstrap: true and join', ({ founders }) => ({ bootstrap: true, join: Object.values(founders) })],
])('with %s, nodes found one cluster, and a replaced first node waits while it is cut off', async (_, optionsOf) => {
  const nodes = await raftNodes();
  const options = optionsOf(nodes);
  const all = await Promise.all(FIRST_IDS.map((id) => nodes.start(id, options)));
  await untilVoters(all, FIRST_IDS);
  await propose(await leaderOf(all), 'kept');
  const { clusterId } = await all[0]!.raft.status();
  await Promise.all(all.map(({ raft }) => raft.close()));

  nodes.wipe('a');
  const replaced = await nodes.start('a', options);
  await expectWaiting(replaced, 'connection refused');
  const others = await Promise.all((['b', 'c'] as const).map((id) => nodes.start(id, options)));
  await untilVoters([replaced, ...others], FIRST_IDS);
  expect(await replaced.raft.status()).toMatchObject({ clusterId });
  await until(() => expect(replaced.listener.texts).toEqual(['kept']));
});

it('lets the lowest id found the cluster, if several nodes have bootstrap: true', async () => {
  const nodes = await raftNodes();
  // The node "a" cannot go first yet, because it waits for "c".
  const first = await nodes.start('a', { bootstrap: true, join: Object.values(nodes.founders) });
  const second = await nodes.start('b', { bootstrap: true, join: [nodes.addresses.a] });
  await expectWaiting(second, 'waiting for "a"');
  await untilVoters([first, second, await nodes.start('c', { join: [nodes.addresses.a] })], FIRST_IDS);
});

it('founds no cluster if join leads back to the node under another name', async () => {
  const nodes = await raftNodes();
  const alias = nodes.addresses.a.replace('127.0.0.1', 'localhost');
  await expectWaiting(await nodes.start('a', { bootstrap: true, join: [alias] }), 'lead only to this node');
});
