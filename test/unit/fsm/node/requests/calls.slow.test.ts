import { expect, it, onTestFinished, vi } from 'vitest';

import type { ConsensusPlan } from '../../../../../src/entries/fsm.js';
import { platform } from '../../../../../src/platform/platform.js';
import { testCluster, v1 } from '../../../../support/state-machines/nodes.js';

it('answers a forwarded call that has timed out on the leader before its batch was proposed', async () => {
  const { open, cluster } = testCluster();
  const gate: { held?: PromiseWithResolvers<void> } = {};
  const start: ConsensusPlan['start'] = async (listener) => {
    const member = await cluster.member('n1').start(listener);
    const propose = member.propose.bind(member);
    member.propose = async (...given) => {
      await gate.held?.promise;
      return propose(...given);
    };
    return member;
  };
  const leader = await open('n1', v1, { start });
  const follower = await open('n2');
  await follower.run('count', null);
  const timers = vi.spyOn(globalThis, 'setTimeout');
  onTestFinished(() => timers.mockRestore());
  const timeoutOfLeader = () => timers.mock.calls.find(([, ms]) => ms === 800_000)?.[0];

  const held = (gate.held = Promise.withResolvers());
  const earlier = leader.run('count', null);
  await platform.wait(20);
  const call = follower.run('count', null, { timeoutMs: 1_000_000 });
  await expect.poll(timeoutOfLeader).toBeDefined();
  timeoutOfLeader()!();
  await platform.wait(20);
  held.resolve();
  await earlier;
  await follower.read(() => undefined);
  cluster.elect('n2');
  expect([(await call).value, (await follower.run('count', null)).value]).toEqual([3n, 4n]);
});
