import { join } from 'node:path';

import { retry } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

import { fileLog } from '../../../../../src/entries/log-file.js';
import { nodeHost } from '../../../../../src/storage/file/host/node-host.js';
import { downloadBackup } from '../../../../../src/storage/s3/download.js';
import { Machine, MemoryBucket } from '../../../../support/logs/memory-bucket.js';
import { divergingCluster, until, untilListed } from '../../../../support/state-machines/diverging-nodes.js';
import type { TestNode } from '../../../../support/state-machines/nodes.js';
import { subscribe } from '../../../../support/stores/subscribers.js';

/** Collects the rows and the data of the events that any of the nodes delivers. */
function collect(nodes: readonly TestNode[], options: object): readonly unknown[] {
  const seen: unknown[] = [];
  for (const { store } of nodes) {
    const messages = store.changes({ from: 'now', ...(options as { name: string }) }).pipe(retry({ delay: 10 }));
    const subscription = messages.subscribe((message) => {
      seen.push(...message.changes.map(({ after }) => after), ...message.events.map(({ data }) => data));
      message.ack();
    });
    onTestFinished(() => subscription.unsubscribe());
  }
  return seen;
}

describe('a subscription', () => {
  it.each(['before', 'after'])(
    'repeats what a wrong leader has sent, if it is judged %s the handover',
    async (when) => {
      const options = { subscriptions: ['copy', 'broker'], onDivergence: 'continue' };
      const { nodes, start, cluster } = await divergingCluster(['wrong', 'right', 'right'], options);
      const [n1, n2, n3] = nodes;
      // Without the third voter, there is no verdict yet.
      await n3.close();
      const rows = collect([n1, n2], { name: 'copy', initial: true, tables: ['jobs'] });
      const events = collect([n1, n2], { name: 'broker', events: ['Named'] });
      await n1.run('name', 'b');
      await n1.run('announce', null);
      await until(() => expect([rows.at(-1), events]).toEqual([{ id: 'b', name: 'wrong' }, [{ name: 'wrong' }]]));
      await until(() => expect(n2.status().dispute).toBeDefined());
      if (when === 'after') {
        cluster.elect('n2');
        await n2.run('name', 'c');
        await until(() => expect(rows).toContainEqual({ id: 'c', name: 'right' }));
      }

      await start('n3');
      await until(() => expect(cluster.leader).not.toBe('n1'));
      if (cluster.leader !== 'n2') cluster.elect('n2');
      await until(() => expect(rows).toContainEqual({ id: 'b', name: 'right' }));
      await until(() => expect(events.at(-1)).toEqual({ name: 'right' }));
    },
  );

  it('pauses on a stopped node if it has `after` and no name', async () => {
    const { nodes } = await divergingCluster(['right', 'right', 'wrong'], { onDivergence: 'stop' });
    const options = { initial: true, tables: ['jobs'] };
    const durable = subscribe(nodes[2].store, { ...options, after: () => undefined });
    const inMemory = subscribe(nodes[2].store, options);
    for (const subscriber of [durable, inMemory]) await subscriber.gets('reset jobs', 'rows a', 'loaded jobs');
    await nodes[0].run('name', 'b');
    await untilListed(nodes, 'agrees', 'agrees', 'diverged');
    await nodes[0].run('name', 'c');
    await until(() => expect(inMemory.copy.get('jobs c')).toEqual({ id: 'c', name: 'wrong' }));
    expect([durable.copy.get('jobs c'), durable.end]).toEqual([undefined, undefined]);
  });
});

describe('the backup of a wrong node in S3', () => {
  it('says so in a download, and begins a generation when it gets the history of the majority', async () => {
    const { nodes, root } = await divergingCluster(['right', 'right', 'wrong']);
    const { index: divergedAt } = await nodes[0].run('name', 'b');
    await nodes[2].run('add', { id: 'c', name: 'the same on all nodes' });
    await untilListed(nodes, 'agrees', 'agrees', 'diverged');
    for (const node of nodes.toReversed()) await node.close();
    const [host, bucket, onDiverged] = [nodeHost(), new MemoryBucket(), vi.fn()];
    const backUp = (id: string) => {
      const writer = new Machine().writer(bucket, { host, dir: join(root, id) });
      onTestFinished(() => writer.close());
      return writer.update();
    };
    const download = async (name: string) => {
      await downloadBackup(host, bucket, join(root, name), { onDiverged }, 'backup');
      return await fileLog({ dir: join(root, name) }).verify();
    };

    const { head } = (await backUp('n3'))!;
    expect(await download('wrong')).toMatchObject({ divergedAt });
    expect(await backUp('n1')).toMatchObject({ generation: 2, copied: head });
    expect(await download('right')).not.toHaveProperty('divergedAt');
    expect(onDiverged.mock.calls).toMatchObject([[{ reason: 'NodeDiverged' }]]);
  });
});
