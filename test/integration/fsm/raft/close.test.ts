import { beforeAll, expect, it, onTestFinished } from 'vitest';

import { openNode } from '../../../../src/entries/fsm.js';
import { hashicorpRaft } from '../../../../src/entries/raft.js';
import { trackTimers } from '../../../support/async/running-timers.js';
import { v1 } from '../../../support/state-machines/nodes.js';
import { buildRaftd, raftNodes, until, type Id } from '../../../support/state-machines/raft-nodes.js';

beforeAll(buildRaftd, 120_000);

/** Counts the child processes and pipes. Node lists a closed one until a later turn of the event loop. */
const countHandles = () => process.getActiveResourcesInfo().filter((type) => /^(Process|Pipe)Wrap$/.test(type)).length;

async function setUp() {
  const { optionsOf, founders } = await raftNodes();
  const timers = trackTimers();
  const handles = countHandles();
  async function open(id: Id) {
    const consensus = hashicorpRaft({ ...optionsOf(id), bootstrap: founders, onLog: () => undefined });
    const node = await openNode({ ...v1, consensus, onError: () => undefined });
    onTestFinished(() => node.close());
    expect(countHandles()).toBeGreaterThan(handles);
    return node;
  }
  async function expectNothingLeft(): Promise<void> {
    expect(timers()).toEqual([]);
    await until(() => expect(countHandles()).toBeLessThanOrEqual(handles));
  }
  return { open, expectNothingLeft };
}

it('leaves nothing running when all nodes close together, with calls in flight', async () => {
  const { open, expectNothingLeft } = await setUp();
  const nodes = await Promise.all([open('a'), open('b'), open('c')]);
  for (const node of nodes) await node.run('count', null, { timeoutMs: 30_000 });
  const calls = Promise.allSettled(nodes.flatMap((node) => [node.run('count', null), node.read(() => 0)]));
  await Promise.all(nodes.map((node) => node.close()));
  await expectNothingLeft();
  await calls;
});

it('leaves nothing running when the adapter closes before its node, which has no leader yet', async () => {
  const { open, expectNothingLeft } = await setUp();
  const node = await open('a');
  const calls = Promise.allSettled([node.run('count', null), node.read(() => 0)]);
  await node.consensus.close();
  await node.close();
  await expectNothingLeft();
  await calls;
});

it('leaves nothing running when raftd fails to start', async () => {
  const { open, expectNothingLeft } = await setUp();
  const node = await open('a');
  await expect(open('a')).rejects.toMatchObject({ code: 'LogLocked' });
  await node.close();
  await expectNothingLeft();
});
