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
    const [leader, busy, other] = await (await raftNodes()).three(options);
    const index = await propose(leader, 'first');
    await until(() => expect(busy.listener.texts).toEqual(['first']));
    const held = hold(busy.listener, method);
    const cause = {
      apply: () => propose(leader, 'held'),
      snapshot: () => busy.raft.compact(index),
      restore: () => leader.raft.restore(Buffer.from('["backup"]'), 0),
    }[method]();
    await held.untilCalled();
    // More groups than Raft itself queues for a state machine.
    for (let i = 0; i < 200; i++) await propose(leader, String(i));
    await expectToFollow(busy, leader);

    await leader.raft.transferLeadership(busy.raft.id);
    await leader.raft.close();
    await busy.raft.transferLeadership();
    await expectToFollow(busy, other);
    await propose(other, 'last');
    expect(busy.listener.texts).toEqual(['first']);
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

it("a pending snapshot does not replace the leader's newer one", async () => {
  const [leader, busy] = await (await raftNodes()).three(options);
  const index = await propose(leader, 'first');
  await until(() => expect(busy.listener.texts).toEqual(['first']));
  const held = hold(busy.listener, 'snapshot');
  const compacted = busy.raft.compact(index);
  await held.untilCalled();
  await leader.raft.restore(Buffer.from('["backup"]'), 100);
  await until(async () => expect((await busy.raft.status()).snapshotIndex).toBeGreaterThan(100));
  held.resume();
  await compacted;
  expect((await busy.raft.status()).snapshotIndex).toBeGreaterThan(100);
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
