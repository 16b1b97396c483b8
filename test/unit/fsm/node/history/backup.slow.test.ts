import { rmSync } from 'node:fs';
import { join } from 'node:path';

import { firstValueFrom } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';

import { commandOn } from '../../../../../src/entries/commands.js';
import type { ConsensusListener } from '../../../../../src/entries/fsm.js';
import { fileLog } from '../../../../../src/storage/file/file-log.js';
import { localCluster } from '../../../../../src/tools/testing/local-cluster.js';
import { filesWith } from '../../../../support/folders/folder-contents.js';
import { atSwitch, compactAll, losing } from '../../../../support/state-machines/erasing-nodes.js';
import { hashesOf, idsOf, Job, testCluster, v1, v2 } from '../../../../support/state-machines/nodes.js';
import { readNamedUpTo } from '../../../../support/stores/named-reader.js';

const job = (id: string) => ({ id, name: `name of ${id}` });

describe('a node with a folder', () => {
  it('restarts without running commands again, ignores a snapshot that it covers, and keeps its history', async () => {
    const { openThree, open, errors } = testCluster({ hasFolders: true });
    const [n1, n2] = await openThree();
    const first = await n2.run('add', job('a'));
    await n2.run('add', job('b'));
    await compactAll(n2);
    await n2.close();
    const add = commandOn(v1.tables)(Job, () => expect.unreachable());
    const again = await open('n2', { ...v1, commands: { ...v1.commands, add } });
    expect(await idsOf(again)).toEqual(['a', 'b']);
    expect((await again.store.asOf(again.offsetOf(first.index))).jobs.size).toBe(1);
    const from = { lineage: n1.store.lineage, offset: first.offset + 1 };
    expect(await firstValueFrom(again.store.changes({ from }))).toMatchObject({ changes: [{ key: 'b' }] });
    expect(errors).toEqual([]);
  });

  it('starts again from a snapshot if the folder is lost, and gets the history from the leader', async () => {
    const { openThree, open, errors, root } = testCluster({ hasFolders: true });
    const [, n2] = await openThree();
    await n2.run('add', job('a'));
    await compactAll(n2);
    await n2.close();
    rmSync(join(root, 'n2'), { recursive: true });
    const restarted = await open('n2');
    expect([await idsOf(restarted), restarted.store.retainedFrom]).toEqual([['a'], 1]);
    expect(errors).toEqual([]);
  });

  it.each(['leads', 'follows'])('halts if it %s a cluster that its folder is not from', async (role) => {
    const { open } = testCluster({ hasFolders: true });
    const before = await open('n1');
    for (let i = 0; i < 20; i++) await before.run('count', null);
    await before.close();
    const other = localCluster();
    if (role === 'follows') await open('n2', v1, other.member('n2'));
    const node = await open('n1', v1, other.member('n1'));
    await expect.poll(() => node.status().halted).toContain('is of another cluster');
  });

  it('deletes its history when any node says so, also if it is down at that time', async () => {
    const { openThree, open, root } = testCluster({ hasFolders: true });
    const [, n2, n3] = await openThree();
    await n2.run('add', job('secret'));
    await n2.run('add', job('kept'));
    const { index, offset } = await n3.run('remove', 'secret');
    await n3.run('count', null);
    await n3.close();
    const holders = () => ['n1', 'n2', 'n3'].filter((id) => filesWith('secret', join(root, id)).length > 0);
    const aborting = new AbortController();
    const outcome = n2.deleteHistory(index, { signal: aborting.signal }).catch((error: unknown) => error);
    const deleters = () => n2.status().members.filter(({ deletedBefore }) => deletedBefore === index);
    await expect.poll(deleters, { timeout: 20_000 }).toHaveLength(2);
    aborting.abort();
    expect(await outcome).toMatchObject({ message: expect.stringContaining('but n3 may still have files') });
    expect(holders()).toEqual(['n3']);
    const again = await open('n3');
    await n2.deleteHistory(index);
    expect(holders()).toEqual([]);
    expect([n2.offsetOf(index), (await again.store.asOf(offset)).jobs.size]).toEqual([offset, 1]);
    await expect(again.store.asOf(offset - 1)).rejects.toMatchObject({ code: 'OffsetCompacted' });
    await expect(n2.deleteHistory(1e6)).rejects.toMatchObject({ code: 'OffsetInvalid' });
  });
});

it('does not say that the history is deleted before it knows the members', async () => {
  const { cluster, open } = testCluster();
  await open('n1');
  const down = await open('n2');
  const { index } = await down.run('add', job('secret'));
  await down.close();
  const n3 = await open('n3', v1, losing(cluster.member('n3'), 'report'));
  await expect(n3.deleteHistory(index, { timeoutMs: 1500 })).rejects.toThrow('n1, n2, n3 may still have files');
});

it('maps the oldest state to its index after deleteHistory and a restart', async () => {
  const { open, cluster } = testCluster({ hasFolders: true });
  const node = await open('n1');
  const { index, offset } = await node.run('add', job('a'));
  cluster.elect('n1');
  await node.deleteHistory(index);
  await node.close();
  const again = await open('n1');
  expect([again.offsetOf(index), again.indexOf(offset)]).toEqual([offset, index]);
});

describe.each([false, true])('restore (folders: %s)', (hasFolders) => {
  it('gives all nodes a new lineage, so that positions in the lost history are refused', async () => {
    const { openThree, open } = testCluster({ hasFolders });
    const [n1, n2, n3] = await openThree();
    await n1.run('add', job('a'));
    const backup = await n1.store.snapshot().toBytes();
    const { offset, index: since } = await n3.run('add', job('lost'));
    const from = { lineage: n1.store.lineage, offset: offset + 1 };
    await n3.close();
    await expect(n2.restore(backup)).rejects.toThrow('only the leader can do this, which is n1');
    await n1.restore(backup);
    const watchLost = () => n2.watch((db) => db.jobs.has('lost'), { since, timeoutMs: Infinity });
    expect((await n2.read(() => {}).then(watchLost)).value).toBe(false);
    for (const id of ['b', 'c']) await n2.run('add', job(id));
    expect((await watchLost()).value).toBe(false);
    for (const node of [n1, n2, await open('n3')]) {
      expect(await idsOf(node)).toEqual(['a', 'b', 'c']);
      expect(() => node.store.changes({ from })).toThrow(expect.objectContaining({ code: 'LineageChanged' }));
    }
  });

  it('succeeds if the leader changes after the restore', async () => {
    const { cluster, openThree } = testCluster({ hasFolders });
    const [n1, n2] = await openThree();
    await n1.run('add', job('a'));
    const backup = await n1.store.snapshot().toBytes();
    await n1.run('add', job('lost'));
    atSwitch(n1, (propose) => propose().then(() => cluster.elect('n2')));
    await n1.restore(backup);
    expect(await idsOf(n2)).toEqual(['a']);
  });

  it('changes nothing if the leader changes before the switch', async () => {
    const { cluster, openThree } = testCluster({ hasFolders });
    const [n1, n2] = await openThree();
    await n1.run('add', job('a'));
    const backup = await n1.store.snapshot().toBytes();
    await n1.run('add', job('kept'));
    atSwitch(n1, () => Promise.reject(void cluster.elect('n2')));
    await expect(n1.restore(backup)).rejects.toMatchObject({ code: 'LogRefused' });
    expect([await idsOf(n1), await idsOf(n2)]).toEqual([1, 2].map(() => ['a', 'kept']));
  });

  it('reports an unknown outcome at its timeout if no leader decides about the switch', async () => {
    const { cluster, openThree } = testCluster({ hasFolders });
    const [n1] = await openThree();
    await n1.run('add', job('a'));
    const aborting = new AbortController();
    atSwitch(n1, () => {
      cluster.elect(undefined);
      aborting.abort();
      return Promise.reject(new Error('no answer'));
    });
    const outcome = n1.restore(await n1.store.snapshot().toBytes(), { signal: aborting.signal });
    await expect(outcome).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    cluster.elect('n1');
    await n1.run('add', job('b'));
  });

  it('starts a new cluster from the backup of a folder, under the next release', async () => {
    const production = testCluster({ hasFolders: true });
    const source = await production.open('n1');
    for (let i = 0; i < 30; i++) await source.run('count', null);
    await source.run('add', job('a'));
    await source.close();
    const dir = join(production.root, 'backup');
    await fileLog({ dir: join(production.root, 'n1') }).updateBackup(dir);

    const { openThree } = testCluster({ hasFolders });
    const nodes = await openThree(v2);
    await nodes[0].restore(fileLog({ dir }));
    expect((await nodes[1].run('count', null)).value).toBe(31n);
    expect(await idsOf(nodes[2])).toEqual(['a']);
    expect((await hashesOf(...nodes)).size).toBe(1);
    expect(nodes.map(({ store }) => store.retainedFrom)).toEqual([1, 1, 1]);
  });
});

it('restores to a point in time before or after an upgrade, with the release of that moment', async () => {
  const { open, root } = testCluster({ hasFolders: true });
  const first = await open('n1');
  const before = await first.run('add', job('a'));
  await first.close();
  const node = await open('n1', v2);
  await node.waitForRelease();
  const after = await node.run('grant', 'kept');
  await node.run('grant', 'lost');
  await node.close();
  await fileLog({ dir: join(root, 'n1') }).updateBackup(join(root, 'backup'));
  for (const [{ offset }, tokens] of [
    [before, []],
    [after, [{ id: 'kept' }]],
  ] as const) {
    const moment = fileLog({ dir: join(root, `at-${offset}`) });
    await moment.restore(join(root, 'backup'), { at: offset, laterReleases: 'forget' });
    const restored = await open(`new-${offset}`, v2, localCluster().member('n1'));
    await restored.restore(moment);
    await restored.waitForRelease();
    expect([await idsOf(restored), [...restored.store.now().tokens.scan()]]).toEqual([['a'], tokens]);
  }
});

it('restores to a point in time in an earlier release whose snapshots were deleted', async () => {
  const { open, root } = testCluster({ hasFolders: true });
  const first = await open('n1');
  const early = await first.run('add', job('a'));
  const { offset } = await first.run('add', job('b'));
  await first.run('add', job('c'));
  const node = await first.close().then(() => open('n1', { ...v1, tables: { ...v2.tables, ...v1.tables } }));
  await node.waitForRelease();
  await node.deleteHistory(early.index);
  const moment = fileLog({ dir: join(root, 'moment') });
  await moment.restore(join(root, 'n1'), { at: offset, laterReleases: 'keep' });
  await node.restore(moment);
  expect(await idsOf(node)).toEqual(['a', 'b']);
});

it('refuses the backup of a later release, and keeps the state', async () => {
  const source = await testCluster().open('n1', v2);
  await source.run('add', { ...job('b'), urgent: true });
  const [n1, n2] = await testCluster().openThree();
  await n1.run('add', job('a'));
  await expect(n1.restore(await source.store.snapshot().toBytes())).rejects.toMatchObject({
    code: 'SchemaIncompatible',
  });
  expect([await idsOf(n1), await idsOf(n2)]).toEqual([['a'], ['a']]);
});

it('deleteHistory reports an unknown outcome if the node halts after the commit', async () => {
  const { open, cluster } = testCluster();
  await open('n1');
  let listener!: ConsensusListener;
  const follower = await open('n2', v1, { start: (given) => cluster.member('n2').start((listener = given)) });
  const { index } = await follower.run('count', null);
  const members = follower.consensus.members.bind(follower.consensus);
  follower.consensus.members = () => members().finally(() => listener.onFailure(new Error('the library has stopped')));
  const unknown = { code: 'OutcomeUnknown', cause: { reason: 'NodeHalted' } };
  await expect(follower.deleteHistory(index)).rejects.toMatchObject(unknown);
});

it('keeps a restored backup in a snapshot of the consensus library, for the case that the folder is lost', async () => {
  const { open, root } = testCluster({ hasFolders: true });
  const node = await open('n1');
  await node.run('add', job('a'));
  const compact = vi.spyOn(node.consensus, 'compact');
  await node.restore(await node.store.snapshot().toBytes());
  await expect.poll(() => compact.mock.settledResults).toMatchObject([{ type: 'fulfilled' }]);
  await node.close();
  rmSync(join(root, 'n1'), { recursive: true });
  expect(await idsOf(await open('n1'))).toEqual(['a']);
});

it('keeps a consumer from the first start on, and removes it after a restore', async () => {
  const { open, cluster } = testCluster({ hasFolders: true });
  cluster.elect(undefined);
  const node = await open('n1', { ...v1, environment: 'test' });
  const read = () => readNamedUpTo(node.store, { name: 'mailer', from: 1, tables: ['jobs'] });
  const first = read();
  cluster.elect('n1');
  const { offset } = await node.run('add', job('a'));
  expect(await first).toBe(offset);
  await node.restore(await node.store.snapshot().toBytes());
  await expect(read()).rejects.toThrow('removeConsumer');
  await node.store.removeConsumer('mailer');
  expect(node.store.consumers()).toEqual([]);
});

it.each(['lacks', 'has'])('a deletion replaces a backup that %s the last deleted batch', async (kind) => {
  const { open, root } = testCluster({ hasFolders: true });
  const update = () => fileLog({ dir: join(root, 'n1') }).updateBackup(join(root, 'backup'));
  let node = await open('n1');
  const restart = async () => {
    await node.close();
    const result = await update();
    node = await open('n1');
    return result;
  };
  await node.run('add', job('secret'));
  await restart();
  const { index, offset } = await node.run('remove', 'secret');
  if (kind === 'has') await restart();
  await node.deleteHistory(index);
  expect(await update()).toMatchObject({ isReplaced: true, floor: offset + 1 });
  await restart();
  await node.deleteHistory(index);
  expect(await restart()).toMatchObject({ isReplaced: false });
});
