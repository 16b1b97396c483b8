import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { describe, expect, it } from 'vitest';

import type { ConsensusPlan, Watched } from '../../../../../src/entries/fsm.js';
import { projection, table } from '../../../../../src/entries/index.js';
import { recoveryEntry } from '../../../../../src/entries/internal.js';
import { fileLog } from '../../../../../src/entries/log-file.js';
import { Job, testCluster, v1, v2, type TestNode } from '../../../../support/state-machines/nodes.js';

type View = ReturnType<TestNode['store']['now']>;

const job = (id: string) => ({ id, name: `name of ${id}` });
const size = (db: View) => db.jobs.size;
const NO_LEADER = { code: 'LogRefused', reason: 'NoLeader' };
const FOREVER = { timeoutMs: Infinity };

/** A recovered cluster starts with the entry in its log, and elects a leader. */
function recover(cluster: ReturnType<typeof testCluster>['cluster']): void {
  cluster.elect(undefined);
  cluster.append(recoveryEntry());
  cluster.elect('n1');
}

/** Starts a watch without a time limit, and checks that it waits. */
async function waiting<A>(node: TestNode, query: (db: View) => A, since: number, signal?: AbortSignal) {
  const answer = node.watch(query, { since, ...FOREVER, ...(signal && { signal }) });
  expect(await Promise.race([answer, sleep(30, 'waits')])).toBe('waits');
  return { answer };
}

/** A follower that lacks the job `b`, until the test lets its entries through. */
async function lagging() {
  const { cluster, open } = testCluster();
  const link = { entries: Promise.resolve(), reachesLeader: true };
  const plan: ConsensusPlan = {
    async start(listener) {
      const apply: typeof listener.apply = (entries) => link.entries.then(() => listener.apply(entries));
      const real = await cluster.member('n2').start({ ...listener, apply });
      const requestLeader = (bytes: Uint8Array) =>
        link.reachesLeader ? real.requestLeader(bytes) : Promise.reject(new Error('no route'));
      return { ...real, requestLeader };
    },
  };
  const leader = await open('n1');
  const follower = await open('n2', v1, plan);
  const { index: before } = await follower.run('add', job('a'));
  let deliver!: () => void;
  link.entries = new Promise((resolve) => (deliver = resolve));
  const { index } = await leader.run('add', job('b'));
  return { leader, follower, link, before, index, deliver, [Symbol.dispose]: deliver };
}

describe('a watch on a node that is behind `since`', () => {
  it.each([true, false])('fails as a read does when the time is up (reaches the leader: %s)', async (reaches) => {
    using made = await lagging();
    made.link.reachesLeader = reaches;
    await expect(made.follower.watch(size, { since: made.index, timeoutMs: 50 })).rejects.toMatchObject(NO_LEADER);
  });

  it('catches up even with a timeout of 0', async () => {
    using made = await lagging();
    const answer = made.follower.watch(size, { since: made.index, timeoutMs: 0 });
    setTimeout(made.deliver, 30);
    expect(await answer).toMatchObject({ index: made.index, value: 2 });
  });

  it('needs no leader once it has reached `since`', async () => {
    using made = await lagging();
    made.link.reachesLeader = false;
    const { answer } = await waiting(made.follower, size, made.index);
    made.deliver();
    const { index } = await made.leader.run('add', job('c'));
    expect(await answer).toMatchObject({ index, value: 3 });
  });

  it('answers from a confirmed state if not even the leader has `since`', async () => {
    using made = await lagging();
    const { answer } = await waiting(made.follower, size, 1_000_000);
    made.deliver();
    expect(await answer).toMatchObject({ index: made.index, value: 2 });
  });

  it('ends when its caller aborts it, or the node closes', async () => {
    using made = await lagging();
    made.link.reachesLeader = false;
    const stop = new AbortController();
    const aborted = await waiting(made.follower, size, made.index, stop.signal);
    const closed = await waiting(made.follower, size, 1_000_000);
    stop.abort();
    await expect(aborted.answer).rejects.toMatchObject({ code: 'WaitAborted' });
    made.deliver();
    await Promise.all([expect(closed.answer).rejects.toMatchObject({ code: 'StoreClosed' }), made.follower.close()]);
  });
});

describe('the first watch of a loop', () => {
  it('fails with WaitAborted when its caller aborts it', async () => {
    using made = await lagging();
    const stop = new AbortController();
    const answer = made.follower.watch(size, { signal: stop.signal });
    stop.abort();
    await expect(answer).rejects.toMatchObject({ code: 'WaitAborted' });
  });

  it('answers as a read does without `since`', async () => {
    using made = await lagging();
    const { follower, index } = made;
    await expect(follower.watch(size, { timeoutMs: 50 })).rejects.toMatchObject(NO_LEADER);
    const answers = [undefined, { since: undefined, ...FOREVER }, { timeoutMs: 0 }].map((options) =>
      follower.watch(size, options),
    );
    made.deliver();
    for (const answer of answers) expect(await answer).toMatchObject({ index, value: 2 });
  });

  it("takes the node's own state with `since: 0`", async () => {
    using made = await lagging();
    made.link.reachesLeader = false;
    expect(await made.follower.watch(size, { since: 0, ...FOREVER })).toMatchObject({ index: made.before, value: 1 });
  });

  it.each([undefined, 0, 1])('refuses an invalid timeout with `since: %s`', async (since) => {
    const node = await testCluster().open('n1');
    await expect(node.watch(size, { since, timeoutMs: -1 })).rejects.toMatchObject({ code: 'OptionInvalid' });
  });
});

describe('a watch resolves', () => {
  it('after an erasure, although the rewritten past has the same result', async () => {
    const { open, root } = testCluster();
    const withFolder = (id: string) => open(id, { ...v1, log: fileLog({ dir: join(root, id) }) });
    const nodes = [await withFolder('n1'), await withFolder('n2'), await open('n3')] as const;
    const { index: since } = await nodes[0].run('add', job('a'));
    const name = (db: View) => db.jobs.get('a')?.name;
    const watches = await Promise.all(
      nodes.flatMap((node) => [waiting(node, name, since), waiting(node, () => 0, since)]),
    );
    await nodes[0].erase({ table: 'jobs', key: 'a' }, { fields: { name: 'erased' } });
    for (const [i, { answer }] of watches.entries()) expect((await answer).value).toBe(i % 2 === 0 ? 'erased' : 0);
    for (const node of nodes) {
      const { index, value } = await node.watch(name, { since, ...FOREVER });
      expect(value).toBe('erased');
      const { answer } = await waiting(node, size, index);
      await node.run('add', job(node.consensus.id));
      await answer;
    }
  });

  describe.each([false, true])('while it waits (folders: %s)', (hasFolders) => {
    it.each(['restore', 'recovery'])('at a %s that leaves the result as it is', async (kind) => {
      const { cluster, openThree } = testCluster({ hasFolders });
      const nodes = await openThree();
      const { index: since } = await nodes[0].run('add', job('a'));
      const watches = await Promise.all(nodes.map((node) => waiting(node, size, since)));
      if (kind === 'restore') await nodes[0].restore(await nodes[0].store.snapshot().toBytes());
      else recover(cluster);
      for (const { answer } of watches) expect((await answer).value).toBe(1);
    });
  });
});

describe('a watch with the lineage of its last answer', () => {
  const after = ({ index, lineage }: Watched<unknown>) => ({ since: index, lineage, ...FOREVER });

  it.each(['restore', 'recovery'])('is answered after a %s, and then waits on every node', async (kind) => {
    const { cluster, openThree } = testCluster({ hasFolders: true });
    const nodes = await openThree();
    const [leader] = nodes;
    await leader.run('add', job('a'));
    const before = await leader.watch(() => 0);
    expect(before.lineage).toBe(leader.store.lineage);
    const { answer: interrupted } = await waiting(leader, () => 0, before.index);
    if (kind === 'restore') await leader.restore(await leader.store.snapshot().toBytes());
    if (kind === 'recovery') recover(cluster);
    await interrupted;
    const { index } = await leader.run('add', job('b'));
    for (const node of nodes) await node.waitFor(index);
    let last = await leader.watch(size);
    expect(last.lineage).not.toBe(before.lineage);
    for (const node of nodes) {
      // The old history can have had the same index.
      expect(await node.watch(size, { ...after(last), lineage: before.lineage })).toMatchObject({
        lineage: last.lineage,
        value: last.value,
      });
      const answer = node.watch(size, after(last));
      expect(await Promise.race([answer, sleep(30, 'waits')])).toBe('waits');
      await leader.run('add', job(node.consensus.id));
      last = await answer;
    }
  });

  it('is not answered from an unconfirmed state by a node that does not know the lineage', async () => {
    using made = await lagging();
    const answer = made.follower.watch(size, { since: made.before, lineage: 'other', ...FOREVER });
    expect(await Promise.race([answer, sleep(30, 'waits')])).toBe('waits');
    made.deliver();
    expect(await answer).toEqual({ index: made.index, lineage: made.leader.store.lineage, value: 2 });
  });
});

describe('a loop whose query returns a new instance each time waits again', () => {
  const url = (db: View) => new URL(`http://host/${db.jobs.size}`);

  it.each(['command', 'erasure', 'restore'])('after its %s', async (kind) => {
    const nodes = await testCluster({ hasFolders: true }).openThree();
    const [leader] = nodes;
    const { index: since } = await leader.run('add', job('a'));
    const watches = await Promise.all(nodes.map((node) => waiting(node, url, since)));
    if (kind === 'command') await leader.run('add', job('b'));
    if (kind === 'erasure') await leader.erase({ table: 'jobs', key: 'a' });
    if (kind === 'restore') await leader.restore(await leader.store.snapshot().toBytes());
    for (const [i, node] of nodes.entries()) {
      await watches[i]!.answer;
      const { answer } = await waiting(node, url, (await node.watch(url)).index);
      await leader.run('add', job(node.consensus.id));
      await answer;
    }
  });

  it('after a deploy', async () => {
    const { open } = testCluster({ hasFolders: true });
    const old = await open('n1');
    const { index: since } = await old.run('add', job('a'));
    await old.close();
    const node = await open('n1', v2);
    await node.run('count', null);
    const { index } = await node.watch(url, { since, ...FOREVER });
    const { answer } = await waiting(node, url, index);
    await Promise.all([expect(answer).rejects.toMatchObject({ code: 'StoreClosed' }), node.close()]);
  });
});

it('answers with the unchanged result and the newest index when the time is up', async () => {
  const node = await testCluster().open('n1');
  const { index: since } = await node.run('add', job('a'));
  const { index } = await node.run('count', null);
  for (const timeoutMs of [0, 20])
    expect(await node.watch(size, { since, timeoutMs })).toMatchObject({ index, value: 1 });
});

it('fails a waiting watch when its caller aborts it', async () => {
  const node = await testCluster().open('n1');
  const stop = new AbortController();
  const { answer } = await waiting(node, size, (await node.run('add', job('a'))).index, stop.signal);
  stop.abort();
  await expect(answer).rejects.toMatchObject({ code: 'WaitAborted' });
});

it('fails a waiting watch when its node halts', async () => {
  const { cluster, open } = testCluster();
  const node = await open('n1');
  const { answer } = await waiting(node, size, (await node.run('add', job('a'))).index);
  cluster.append(Uint8Array.of(1, 2, 3));
  await expect(answer).rejects.toMatchObject({ code: 'LogRefused', reason: 'NodeHalted' });
});

it('fails a waiting watch when the data no longer fit the release of its node', async () => {
  const { open } = testCluster();
  const old = await open('n1');
  await old.run('add', job('a'));
  // The old leader cannot enforce an index with a function.
  const jobs = table(Job, { primaryKey: 'id', indexes: { byName: { by: ({ name }) => [name], unique: true } } });
  const node = await open('n2', { ...v1, tables: { jobs } });
  const { answer } = await waiting(node, size, (await node.watch(size)).index);
  const failed = expect(answer).rejects.toMatchObject({ reason: 'ReleaseDiffers' });
  await old.run('add', { ...job('a'), id: 'twin' });
  await failed;
});

it('fails a watch of a projection that is not built when its time is up', async () => {
  const { open } = testCluster();
  const { index: since } = await (await open('n1')).run('add', job('a'));
  const on = { changes: { jobs: () => undefined } };
  const copy = projection({ name: 'copy', sources: v1.tables, tables: { copy: v1.tables.jobs }, on });
  const node = await open('n2', { ...v1, projections: [copy] });
  const copied = (db: View) => (db as unknown as { copy: { size: number } }).copy.size;
  await expect(node.watch(copied, { since, timeoutMs: 500 })).rejects.toMatchObject({ code: 'ProjectionStale' });
});
