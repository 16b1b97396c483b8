import { expect, it, onTestFinished, vi } from 'vitest';

import { openNode } from '../../../../../src/entries/fsm.js';
import { localCluster } from '../../../../../src/tools/testing/local-cluster.js';
import { SimulatedDisk } from '../../../../support/logs/simulated-disk.js';
import { SimulatedHost } from '../../../../support/logs/simulated-host.js';
import { v1 } from '../../../../support/state-machines/nodes.js';

it("makes the batches in a node's folder durable before the replicated log drops their entries", async () => {
  // While the time stands still, the folder is not written in the background.
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  const disk = new SimulatedDisk();
  const host = new SimulatedHost();
  await using node = await openNode({ ...v1, consensus: localCluster().member('n1'), log: host.plan(disk) });
  const { index, offset } = await node.run('add', { id: 'a', name: 'web' });
  await node.consensus.compact(index);
  const folder = await host.plan(disk.afterCrash({ names: 0, bytes: 0 })).follow();
  await folder.close();
  expect(folder.head).toBe(offset);
});
