import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { describe, expect, it } from 'vitest';

import type { ConsensusListener, ConsensusPlan } from '../../../../../src/entries/fsm.js';
import { readAt } from '../../../../../src/entries/index.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { fromJson, isJson } from '../../../../../src/fsm/host/envelope.js';
import { recoveryEntry } from '../../../../../src/fsm/host/applying/recovery.js';
import { hashesOf, idsOf, testCluster, v1, v2, type TestNode } from '../../../../support/state-machines/nodes.js';

const add = (node: TestNode, id: string, name = id) => node.run('add', { id, name });
const compact = (node: TestNode) => node.consensus.compact(node.appliedIndex);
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

/** Lets a test delay or change what the leader answers. */
function intercepted(
  plan: ConsensusPlan,
  answer: (kind: string, ask: () => Promise<Uint8Array>) => Promise<Uint8Array>,
): ConsensusPlan {
  return {
    async start(listener) {
      const consensus = await plan.start(listener);
      const requestLeader = (request: Uint8Array) =>
        answer(isJson(request) ? (fromJson(request) as { kind: string }).kind : 'entry', () =>
          consensus.requestLeader(request),
        );
      return { ...consensus, requestLeader };
    },
  };
}

const withoutChunks = (plan: ConsensusPlan, isCut = () => true) =>
  intercepted(plan, (kind, ask) => (kind === 'read-history' && isCut() ? Promise.reject(new Error('cut')) : ask()));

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
    const n1 = await open('n1', { ...next, previous: v1 });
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

  it('stays halted if its consensus library fails while another snapshot is queued', async () => {
    const { open, cluster, n1 } = await withMissedEntries();
    let listener!: ConsensusListener;
    const n3 = await open('n3', v1, {
      start: (given) => withoutChunks(cluster.member('n3')).start((listener = given)),
    });
    await listener.restore(await n1.store.snapshot().toBytes());
    listener.onFailure(new Error('gone'));
    await expect.poll(() => n3.status().waitingFor, { timeout: 10_000 }).toBeUndefined();
    expect(n3.status().state).toBe('halted');
  });

  it('copies the history up to a snapshot from before a recovery', async () => {
    const { open, cluster, n1, first, errors } = await withMissedEntries();
    let isCut = true;
    const n3 = await open(
      'n3',
      v1,
      withoutChunks(cluster.member('n3'), () => isCut),
    );
    await n1.waitFor(cluster.append(recoveryEntry()));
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
          if (Buffer.from(request).includes('read-history')) onAsked();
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

  it('does not wait for history older than a restored backup, even if the restore commits late', async () => {
    const { open, cluster } = testCluster({ hasFolders: true });
    let commit!: () => Promise<void>;
    const start: ConsensusPlan['start'] = async (listener) => {
      const consensus = await cluster.member('n1').start(listener);
      const restore = (bytes: Uint8Array, index: number) => {
        commit = () => consensus.restore(bytes, index).then(() => consensus.readBarrier());
        return Promise.reject(new Error('the leadership was lost'));
      };
      return { ...consensus, restore };
    };
    const [n1, n2] = [await open('n1', v1, { start }), await open('n2')];
    await add(n1, 'first');
    const backup = await n1.store.snapshot().toBytes();
    await add(n1, 'lost');
    await expect(n1.restore(backup)).rejects.toMatchObject({ code: 'OutcomeUnknown' });
    await commit();
    expect([n1.status().waitingFor, await idsOf(n2)]).toEqual([undefined, ['first']]);
  });

  it('installs only the snapshot under a leader without a folder', async () => {
    const { open, errors } = testCluster({ hasFolders: true });
    const n1 = await open('n1', { ...v1, log: undefined });
    await add(n1, 'first');
    await compact(n1);
    expect(await idsOf(await open('n2'))).toEqual(['first']);
    expect(errors).toMatchObject([{ reason: 'HistoryIncomplete', message: expect.stringContaining('has no folder') }]);
  });
});
