import { setImmediate } from 'node:timers/promises';

import * as t from 'io-ts';
import { effects, schedule, table } from 'memoir';
import { commandOn } from 'memoir/commands';
import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { metrics } from 'memoir/metrics';
import { localCluster } from 'memoir/testing';
import { expect, it, onTestFinished, vi } from 'vitest';

import { testFolder } from '../../../support/folders/temporary-folders.js';

const tables = { jobs: table(t.strict({ id: t.string }), { primaryKey: 'id' }) };
const events = { Due: t.strict({ id: t.string }) };
const command = commandOn(tables, events);
const commands = {
  add: command(t.string, (tx, id) => {
    tx.emit('Due', tx.jobs.put({ id }));
    schedule(tx, 'Due', { id }, { at: tx.at + 3_600_000 });
  }),
};

async function start() {
  const dir = testFolder();
  const emails = effects({ name: 'emails', events, on: { Due: () => Promise.reject(new Error('down')) } });
  const release = { tables, events, commands, effects: [emails], subscriptions: ['search'] };
  const cluster = localCluster();
  const node = await openNode({
    ...release,
    environment: 'test',
    consensus: cluster.member('a'),
    log: fileLog({ dir }),
    onError: () => undefined,
  });
  onTestFinished(() => node.close());
  const measured = metrics(node);
  await node.run('add', 'web');
  return { cluster, node, text: () => measured.text().replaceAll(/\{store="default"\}|store="default",/g, '') };
}

it('reports the store, the node, and what is known of the members', async () => {
  const { node, text } = await start();
  const members = [
    { id: 'b', isVoter: true, isReachable: true, lag: 4, clockSkewMs: -1500 },
    { id: 'c', isVoter: true, isReachable: false },
  ];
  const status = {
    ...node.status(),
    state: 'running',
    leader: 'b',
    releaseState: 'pending',
    appliedIndex: 9,
    members,
  } as const;
  vi.spyOn(node, 'status').mockReturnValue({ ...status, certificateExpiresAt: 7000 });
  expect(text()).toContain('memoir_table_rows{table="jobs"} 1');
  expect(text().match(/^memoir_(node_(?!state)|member).*/gm)).toEqual([
    'memoir_node_is_leader 0',
    'memoir_node_has_leader 1',
    'memoir_node_applied_index 9',
    'memoir_node_release 1',
    `memoir_node_release_active{release_id="${status.releaseId}"} 0`,
    'memoir_node_certificate_expiry_timestamp_seconds 7',
    'memoir_member_reachable{member="b"} 1',
    'memoir_member_reachable{member="c"} 0',
    'memoir_member_lag_entries{member="b"} 4',
    'memoir_member_clock_skew_seconds{member="b"} -1.5',
  ]);
});

it('omits the members without a leader', async () => {
  const { cluster, text } = await start();
  await expect.poll(text).toContain('memoir_member_reachable');
  expect(text()).toMatch(/^memoir_node_release_active\{release_id="[\da-f]{8}"\} 1$/m);
  cluster.elect(undefined);
  expect(text()).toContain('memoir_node_has_leader 0');
  expect(text()).not.toContain('memoir_member');
});

it('works while the node swaps its folder, and after it has closed', async () => {
  const { node, text } = await start();
  const restored = node.restore(await node.store.snapshot().toBytes()).then(() => true);
  while (!(await Promise.race([restored, setImmediate(false)]))) expect(text()).toContain('memoir_node_release 1');
  await node.close();
  expect(text()).toContain('memoir_node_state{state="closed"} 1');
});
