import { describe, expect, it } from 'vitest';

import type { ConsensusListener } from '../../../../../src/entries/fsm.js';
import { testCluster, v1, v2 } from '../../../../support/state-machines/nodes.js';

const upgrading = { ...v2, previous: v1, activation: 'manual' };
const unknown = { code: 'OutcomeUnknown', cause: { reason: 'NodeHalted' } };

/** A leader and a follower that can activate release 2. The follower applies no entries after `lag`. */
async function started() {
  const { open, cluster } = testCluster();
  const old = await open('n1');
  await old.run('count', null);
  await old.close();
  const leader = await open('n1', upgrading);
  let listener!: ConsensusListener;
  let isLagging = false;
  const follower = await open('n2', upgrading, {
    start(given) {
      listener = given;
      const apply: ConsensusListener['apply'] = (entries) => (isLagging ? Promise.resolve() : given.apply(entries));
      return cluster.member('n2').start({ ...given, apply });
    },
  });
  await follower.read(() => undefined);
  return {
    leader,
    follower,
    lag: () => void (isLagging = true),
    halt: () => listener.onFailure(new Error('the library has stopped')),
  };
}

describe('activate', () => {
  it('is refused on a node that has halted', async () => {
    const { follower, halt } = await started();
    halt();
    await expect(follower.activate()).rejects.toMatchObject({ code: 'LogRefused', reason: 'NodeHalted' });
  });

  it('reports an unknown outcome if the node halts before the leader answers', async () => {
    const { follower, halt } = await started();
    const activated = follower.activate();
    halt();
    await expect(activated).rejects.toMatchObject(unknown);
  });

  it('says that the release is active if the node halts before it has converted its state', async () => {
    const { leader, follower, lag, halt } = await started();
    lag();
    await leader.activate();
    const activated = follower.activate();
    // The leader of this process answers in microtasks.
    setTimeout(halt);
    await expect(activated).rejects.toMatchObject({ ...unknown, message: expect.stringContaining('2 is active') });
  });
});

it('deleteHistory reports an unknown outcome if the node halts after the commit', async () => {
  const { follower, halt } = await started();
  const members = follower.consensus.members.bind(follower.consensus);
  follower.consensus.members = () => members().finally(halt);
  await expect(follower.deleteHistory(follower.appliedIndex)).rejects.toMatchObject(unknown);
});
