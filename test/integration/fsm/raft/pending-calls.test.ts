import { beforeAll, expect, it, vi } from 'vitest';

import {
  ask,
  buildRaftd,
  leaderOf,
  propose,
  raftNodes,
  TextListener,
  until,
  untilVoters,
  type Id,
  type TestNode,
} from '../../../support/state-machines/raft-nodes.js';

beforeAll(buildRaftd, 120_000);

const options = { electionMs: 1000 };
const LARGE = 'x'.repeat(4 << 20);

/** Keeps the next call of a method pending until `resume`. */
function hold(listener: TextListener, method: 'apply' | 'snapshot' | 'restore') {
  const original = listener[method].bind(listener) as (argument: unknown) => Promise<never>;
  let resume!: () => void;
  const resumed = new Promise<void>((resolve) => (resume = resolve));
  const spy = vi
    .spyOn(listener, method)
    .mockImplementationOnce((argument?: unknown) => resumed.then(() => original(argument)));
  return { resume, untilCalled: () => until(() => expect(spy).toHaveBeenCalledOnce()) };
}

async function expectToFollow(node: TestNode, { raft }: TestNode): Promise<void> {
  await until(() => expect(node.listener.leaders.at(-1)).toBe(raft.id));
  expect((await ask(node, LARGE)).replace(LARGE, 'large')).toBe(`${raft.id}:large`);
}

it.each(['apply', 'snapshot', 'restore'] as const)(
  'a node can vote, transfer leadership and query the leader while its %s callback is pending',
  async (method) => {
    const nodes = await raftNodes();
    const [leader, follower, other] = await nodes.three(options);
    const index = await propose(leader, 'first');
    await until(() => expect(follower.listener.texts).toEqual(['first']));
    const held = hold(follower.listener, method);
    let busy = follower;
    const cause = {
      apply: () => propose(leader, 'held'),
      snapshot: () => busy.raft.compact(index),
      restore: async () => {
        const logged = leader.log.length;
        await follower.raft.close();
        // The leader keeps repeating the request that has failed first, so it needs a later entry to delete.
        await propose(leader, 'missed');
        await until(() => expect(leader.log.slice(logged).join()).toContain('cannot reach a follower'));
        await propose(leader, 'covered');
        await leader.raft.compact(await propose(leader, 'covered too'));
        busy = await nodes.start(follower.raft.id as Id, options, follower.listener);
      },
    }[method]();
    if (method === 'restore') await cause;
    await held.untilCalled();
    const before = [...busy.listener.texts];
    // More groups than Raft itself queues for a state machine.
    for (let i = 0; i < 200; i++) await propose(leader, String(i));
    await expectToFollow(busy, leader);

    await leader.raft.transferLeadership(busy.raft.id);
    await leader.raft.close();
    await busy.raft.transferLeadership();
    await expectToFollow(busy, other);
    await propose(other, 'last');
    expect(busy.listener.texts).toEqual(before);
    held.resume();
    await cause;
    await until(() => expect(busy.listener.texts).toEqual(other.listener.texts));
  },
);

it('a joining node follows each leader during its restore, and gets its vote afterwards', async () => {
  const nodes = await raftNodes();
  const [leader, next] = await nodes.three(options);
  await leader.raft.compact(await propose(leader, 'covered'));
  const listener = new TextListener('d');
  const held = hold(listener, 'restore');
  const joining = await nodes.start('d', { ...options, join: [nodes.addresses.a] }, listener);
  await held.untilCalled();
  await expectToFollow(joining, leader);
  await joining.raft.transferLeadership(next.raft.id);
  await expectToFollow(joining, next);
  await expect(joining.raft.transferLeadership('d')).rejects.toThrow('no vote yet');
  held.resume();
  await untilVoters([joining], ['a', 'b', 'c', 'd']);
  expect(listener.texts).toEqual(['covered']);
});

it('a leader closes while a call is pending', async () => {
  const [leader, ...others] = await (await raftNodes()).three(options);
  const held = hold(leader.listener, 'apply');
  const proposed = propose(leader, 'held').catch((error: unknown) => error);
  await held.untilCalled();
  await leader.raft.close();
  expect(await proposed).toEqual(expect.any(Number));
  expect((await leaderOf(others)).listener.texts).toEqual(['held']);
  expect(leader.listener.failures).toEqual([]);
});
