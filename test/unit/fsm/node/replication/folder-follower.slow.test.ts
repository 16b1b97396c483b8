import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import type { ConsensusListener, ConsensusPlan } from '../../../../../src/entries/fsm.js';
import { readAt } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { recoveryEntry } from '../../../../../src/fsm/node/replication/messages.js';
import { compactAll as compact, losing } from '../../../../support/state-machines/erasing-nodes.js';
import { hashesOf, idsOf, testCluster, v1, v2, type TestNode } from '../../../../support/state-machines/nodes.js';

const add = (node: TestNode, id: string, name = id) => node.run('add', { id, name });
const sizeAt = (node: TestNode, offset: number) => readAt(node.store, offset, (db) => db.jobs.size);

/** n3 is down, has the first job, and lacks entries that the others have compacted. */
async function withMissedEntries() {
  const made = testCluster({ hasFolders: true });
  const [n1, n2, n3] = await made.openThree();
  const first = await add(n3, 'first');
  await n3.close();
  const missed = await add(n1, 'missed');
  await add(n1, 'last');
  await compact(n1);
  return { ...made, n1, n2, first, missed };
}

const withoutChunks = (plan: ConsensusPlan, isCut?: () => boolean) => losing(plan, 'read-history', isCut);

describe('a node that gets a snapshot in place of entries', () => {
  it('has the whole history, and continues its streams and its backup', async () => {
    const { open, root, n1, first, missed, errors } = await withMissedEntries();
    const folder = fileLog({ dir: join(root, 'n3') });
    await folder.updateBackup(join(root, 'backup'));
    const n3 = await open('n3');
    const seen: unknown[] = [];
    n3.store.changes({ from: first.offset, tables: ['jobs'] }).subscribe(({ changes }) => seen.push(changes[0]!.key));
    await add(n3, 'next');
    expect([await sizeAt(n3, first.offset), await sizeAt(n3, missed.offset)]).toEqual([1, 2]);
    await expect.poll(() => seen).toEqual(['first', 'missed', 'last', 'next']);
    expect((await hashesOf(n1, n3)).size).toBe(1);
    await n3.close();
    expect(await folder.updateBackup(join(root, 'backup'))).toMatchObject({ floor: 1, copied: 3, isReplaced: false });
    expect(await folder.verify()).toMatchObject({ isWhole: true });
    expect(errors).toEqual([]);
  });

  it('copies the history of releases that its program lacks, with parts larger than a chunk', async () => {
    const { open, errors } = testCluster({ hasFolders: true });
    const old = await open('n1');
    const first = await add(old, 'first');
    for (let i = 0; i < 5; i++) await add(old, `large ${i}`, String(i).repeat(600_000));
    await old.close();
    const next = { ...v2, tables: { ...v2.tables, jobs: v1.tables.jobs }, migrate: {}, commands: v1.commands };
    const n1 = await open('n1', next);
    await n1.waitForRelease();
    await add(n1, 'last');
    await compact(n1);
    const n2 = await open('n2', next);
    await n2.waitForRelease();
    expect([n2.store.retainedFrom, await sizeAt(n2, first.offset), await sizeAt(n2, first.offset + 5)]).toEqual([
      1, 1, 6,
    ]);
    expect(errors).toEqual([]);
  });

  it('has deleted what the cluster has deleted by the time that it runs', async () => {
    const { open, root, n1, errors } = await withMissedEntries();
    const removed = await n1.run('remove', 'first');
    const kept = await add(n1, 'kept');
    await expect(n1.deleteHistory(removed.index, { timeoutMs: 600 })).rejects.toMatchObject({ code: 'WaitAborted' });
    await compact(n1);
    const n3 = await open('n3');
    await n3.waitForRelease();
    expect(n3.store.retainedFrom).toBe(kept.offset);
    await n3.close();
    const dir = join(root, 'n3');
    expect(
      readdirSync(dir).filter((name) => name.endsWith('.avro') && readFileSync(join(dir, name)).includes('first')),
    ).toEqual([]);
    expect(errors).toEqual([]);
  });

  it('stays `starting` while it copies the history, and copies again after a restart interrupts it', async () => {
    const { open, cluster, root, n1, first, errors } = await withMissedEntries();
    const stuck = await open('n3', v1, withoutChunks(cluster.member('n3')));
    await expect.poll(() => existsSync(join(root, 'n3/history.tmp'))).toBe(true);
    await add(n1, 'meanwhile');
    expect(stuck.status()).toMatchObject({ state: 'starting', waitingFor: 'the history from the leader' });
    expect(stuck.store.now().jobs.size).toBe(1);
    await stuck.close();
    const n3 = await open('n3');
    expect(await idsOf(n3)).toHaveLength(4);
    expect(await sizeAt(n3, first.offset)).toBe(1);
    expect(errors).toEqual([]);
  });

  it('answers no read if it is elected during the copy, and hands over', async () => {
    const { open, cluster, n2, errors } = await withMissedEntries();
    let isCut = true;
    const n3 = await open(
      'n3',
      v1,
      withoutChunks(cluster.member('n3'), () => isCut),
    );
    cluster.elect('n3');
    const read = idsOf(n3);
    await add(n2, 'next');
    isCut = false;
    expect(await read).toContain('last');
    expect(n3.store.retainedFrom).toBe(1);
    expect(errors).toEqual([]);
  });

  it('halts and closes if its consensus library fails during the copy', async () => {
    const { open, cluster } = await withMissedEntries();
    let listener!: ConsensusListener;
    const n3 = await open('n3', v1, {
      start: (given) => withoutChunks(cluster.member('n3')).start((listener = given)),
    });
    listener.onFailure(new Error('gone'));
    await expect(idsOf(n3)).rejects.toMatchObject({ reason: 'NodeHalted' });
    expect(n3.status().state).toBe('halted');
    await n3.close();
  });

  it('copies the history up to a snapshot from before a recovery', async () => {
    const { open, cluster, n1, first, errors } = await withMissedEntries();
    let isCut = true;
    const n3 = await open(
      'n3',
      v1,
      withoutChunks(cluster.member('n3'), () => isCut),
    );
    cluster.append(recoveryEntry());
    cluster.elect('n1');
    await add(n1, 'next');
    isCut = false;
    await idsOf(n3);
    expect([await sizeAt(n3, first.offset), errors]).toEqual([1, []]);
  });

  it('waits for a leader that has lost its folder, and has yet to apply its log', async () => {
    const { open, cluster, root, n2, first, errors } = await withMissedEntries();
    let isCut = true;
    const n3 = await open(
      'n3',
      v1,
      withoutChunks(cluster.member('n3'), () => isCut),
    );
    await n2.close();
    let onAsked!: () => void;
    let applied = new Promise<void>((resolve) => (onAsked = resolve));
    const start: ConsensusPlan['start'] = async (listener) => {
      const consensus = await cluster.member('n2').start({
        ...listener,
        apply: (entries) => Promise.resolve(void (applied = applied.then(() => listener.apply(entries)))),
        respond(request) {
          if (Buffer.from(request).includes('list-history')) onAsked();
          return listener.respond(request);
        },
      });
      return { ...consensus, readBarrier: () => consensus.readBarrier().then(() => applied) };
    };
    await open('n2', { ...v1, log: fileLog({ dir: join(root, 'empty') }) }, { start });
    cluster.elect('n2');
    isCut = false;
    await idsOf(n3);
    expect([await sizeAt(n3, first.offset), errors]).toEqual([1, []]);
  });

  it('gets the backup that is restored while it joins', async () => {
    const { open, cluster, n1, errors } = await withMissedEntries();
    const backup = await n1.store.snapshot().toBytes();
    await n1.run('remove', 'first');
    let isCut = true;
    const n3 = await open(
      'n3',
      v1,
      losing(cluster.member('n3'), 'list-history', () => isCut),
    );
    await n1.restore(backup);
    await n1.run('count', null);
    isCut = false;
    expect([await idsOf(n3), (await hashesOf(n1, n3)).size, errors]).toEqual([['first', 'last', 'missed'], 1, []]);
  });

  it.each(['n2', 'new'])('still copies the history if %s is elected meanwhile', async (leader) => {
    const { open, cluster, n2, first, errors } = await withMissedEntries();
    let isCut = true;
    const node = await open(
      'new',
      v1,
      withoutChunks(cluster.member('new'), () => isCut),
    );
    await compact(n2);
    cluster.elect(leader);
    isCut = false;
    expect([(await idsOf(node)).length, await sizeAt(node, first.offset), errors]).toEqual([3, 1, []]);
  });

  it('gets what a leader without a folder has', async () => {
    const { open, errors } = testCluster({ hasFolders: true });
    const n1 = await open('n1', { ...v1, log: undefined });
    await add(n1, 'first');
    await compact(n1);
    const n2 = await open('n2');
    expect([await idsOf(n2), n2.store.retainedFrom, errors]).toEqual([['first'], 1, []]);
  });
});

it.each([true, false])('starts a node that cannot read the oldest batches (folder: %s)', async (hasFolders) => {
  const { open, errors } = testCluster({ hasFolders });
  const old = await open('n1');
  // The next release has a unique index on the name.
  for (const id of ['a', 'b']) await add(old, id, 'same');
  await old.run('remove', 'b');
  await old.close();
  const n1 = await open('n1', v2);
  await n1.run('grant', 'token');
  const n2 = await open('n2', v2);
  expect([await idsOf(n2), (await hashesOf(n1, n2)).size, errors]).toEqual([['a'], 1, []]);
});

describe('nodes without a folder', () => {
  const small = { ...v1, keep: { batches: 5 } };

  it('restart from the snapshot and the entries of the consensus library, and can then get folders', async () => {
    const { open, openThree, root, errors } = testCluster();
    const nodes = await openThree(small);
    for (let i = 0; i < 20; i++) await add(nodes[i % 3]!, `${i}`);
    await nodes[0].store.saveSnapshot();
    await add(nodes[0], 'a');
    await compact(nodes[0]);
    await add(nodes[0], 'b');
    const hashes = await hashesOf(...nodes);
    for (const node of nodes) await node.close();
    const again = await openThree(small);
    expect(await hashesOf(...again)).toEqual(hashes);
    await again[0].close();
    const stored = await open('n1', { ...v1, log: fileLog({ dir: join(root, 'n1') }) });
    expect([await hashesOf(stored), (await add(stored, 'c')).offset, errors]).toEqual([hashes, 23, []]);
  });

  it('keep a restored backup if all restart before they have taken a snapshot', async () => {
    const { openThree, errors } = testCluster();
    const nodes = await openThree();
    await add(nodes[0], 'a');
    const backup = await nodes[0].store.snapshot().toBytes();
    await add(nodes[0], 'lost');
    for (const { consensus } of nodes) consensus.compact = () => Promise.resolve();
    await nodes[0].restore(backup);
    await add(nodes[1], 'b');
    for (const node of nodes) await node.close();
    for (const node of await openThree()) expect(await idsOf(node)).toEqual(['a', 'b']);
    expect(errors).toEqual([]);
  });

  it('forget the batches that `keep` does not cover', async () => {
    const { open, errors } = testCluster();
    const nodes = [await open('n1', small), await open('n2', small)];
    for (let i = 0; i < 200; i++) {
      await add(nodes[0]!, 'a', `${i}`.repeat(50_000));
      await nodes[0]!.run('remove', 'a');
    }
    for (const { store } of nodes) await expect.poll(() => store.retainedFrom).toBeGreaterThan(200);
    expect(errors).toEqual([]);
  });
});
