// The upgrade of clusters that memoir 0.13 has written.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

import { afterEach, describe, expect, it, vi } from 'vitest';

import type { ConsensusPlan } from '../../../src/entries/fsm.js';
import { openStore } from '../../../src/entries/index.js';
import { fileLog, type Disk } from '../../../src/entries/log-file.js';
import { nodeHost } from '../../../src/storage/file/host/node-host.js';
import { program, type StoredCluster } from '../../compatibility/golden/generators/releases/clusters-1f6edc7.js';
import { testCluster, type TestNode } from '../../support/state-machines/nodes.js';
import { oldCluster, ready, storedClusters, until, writeFolder } from '../../support/state-machines/old-clusters.js';
import { asMessage, tableIn } from '../../support/state-machines/untyped-reads.js';

const { tail, diverged, disputed, erasing } = storedClusters();
const listed = { subscriptions: ['broker'] };
const jobsOf = (node: TestNode) => node.read((db) => [...db.jobs.scan()]);
const namesOf = (node: TestNode) => node.read((db) => [...db.jobs.scan()].map(({ name }) => name));

afterEach(() => void vi.unstubAllEnvs());

/** @param folders for each member, the name of its stored folder; undefined for an empty one */
function clusterOf(stored: StoredCluster, folders: Readonly<Record<string, string | undefined>>, hasFolders = true) {
  const cluster = oldCluster(stored, { members: Object.keys(folders), hasFolders });
  for (const [id, name] of Object.entries(folders)) {
    if (name !== undefined) writeFolder(join(cluster.root, id), stored.folders[name]!);
    // An id is remembered for only a day.
    cluster.skews.set(id, stored.at - Date.now());
  }
  const open = (id: string, options: object = {}) => {
    const log = hasFolders && { log: fileLog({ dir: join(cluster.root, id), isCopy: false }) };
    return cluster.open(id, { ...program(), ...log, ...options });
  };
  /** The first member is elected first. */
  async function openAll(optionsOf: (id: string) => object = () => ({})) {
    const nodes: TestNode[] = [];
    for (const id of Object.keys(folders)) nodes.push(await open(id, optionsOf(id)));
    return nodes as [TestNode, TestNode, TestNode];
  }
  return { ...cluster, open, openAll, whenReady: (node: TestNode) => ready(node, cluster.errors) };
}

function filesIn(dir: string): Record<string, string> {
  const files = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((file) => file.isFile());
  const contentOf = (path: string) => [path.slice(dir.length + 1), readFileSync(path).toString('base64')];
  return Object.fromEntries(files.map(({ parentPath, name }) => contentOf(join(parentPath, name))));
}

/** The files with data. The others are derived, or say who has the folder open. */
const dataIn = (files: Readonly<Record<string, string>>) =>
  new Map(Object.entries(files).filter(([path]) => !/^(?:lock|clean|index-)/.test(path)));

async function commandsOf({ store }: TestNode, from = 1): Promise<unknown[]> {
  const batches = await Array.fromAsync({ length: tail.head + 1 - from }, (_, i) => store.batch(from + i));
  return batches.map(({ meta }) => [meta['command'], meta['outcome']].join(' '));
}

describe("a write set, a rejection and a recovery that only the library's log has", () => {
  it.each([
    ['a folder that lacks them', { a: 'early' }],
    ['a folder that has them', { a: 'a' }],
    ['an empty folder', { a: undefined }],
    ['folders of all three kinds', { a: undefined, b: 'early', c: 'a' }],
  ])('are applied once to %s', async (_, folders) => {
    const sent: string[] = [];
    const { openAll, whenReady, errors } = clusterOf(tail, folders);
    const nodes = await openAll(() => ({ ...program({ deliver: (id) => void sent.push(id) }), ...listed }));
    for (const node of nodes) {
      await whenReady(node);
      expect([await jobsOf(node), node.store.lineage]).toEqual([tail.jobs, tail.lineage]);
      const commands = await commandsOf(node, Object.values(folders).some(Boolean) ? 1 : 6);
      for (const one of ['memoir.prepared accepted', 'recurse rejected', 'memoir.recover accepted'])
        expect(commands.filter((other) => other === one)).toEqual([one]);
    }
    const last = nodes.at(-1)!;
    expect(await last.run('add', 'early', { id: 'early' })).toMatchObject({ value: 1, repeated: true });
    expect(await last.run('add', 'late', { id: 'late' })).toMatchObject({ value: 4, repeated: true });
    const { index, value } = await last.run('add', 'new');
    expect([index > tail.index, value]).toEqual([true, 6]);
    expect(await last.read((db: object) => tableIn(db, 'jobs').get('new')!['token'])).toBe(index);

    const published: string[] = [];
    last.store.changes({ name: 'broker', from: 1, events: ['Added'] } as never).subscribe((item) => {
      const { ack, events } = asMessage(item);
      published.push(...events.map(({ data }) => data.id));
      ack();
    });
    await until(() => expect(published).toEqual(['late', 'unsent', 'new']));
    await until(() => expect(sent.toSorted()).toEqual(['new', 'unsent']));
    expect(errors).toMatchObject([{ isWarning: true, message: expect.stringContaining('following a recovery') }]);
  });
});

describe('nodes without a folder', () => {
  it('start from the snapshot and the entries, and need neither after a restart', async () => {
    const { openAll, open, whenReady, errors } = clusterOf(
      erasing,
      { a: undefined, b: undefined, c: undefined },
      false,
    );
    const nodes = await openAll();
    for (const node of nodes) expect(await jobsOf(await whenReady(node))).toEqual(erasing.jobs);
    expect((await nodes[1].run('add', 'new')).index).toBeGreaterThan(erasing.index);
    for (const node of nodes) await node.consensus.compact(0);
    for (const node of nodes) await node.close();
    for (const node of await openAll(() => ({ release: 2 }))) expect(await namesOf(node)).toEqual(['erased', 'right']);
    expect([await namesOf(await open('d')), errors]).toEqual([['erased', 'right'], []]);
  });
});

describe('members that differ', () => {
  it('never let one lead that is recorded as diverged, and give it the history of the leader', async () => {
    const { openAll, whenReady, errors, root } = clusterOf(diverged, { a: 'a', b: 'b', c: 'c' });
    for (const node of await openAll()) {
      expect(await jobsOf(await whenReady(node))).toEqual(diverged.jobs);
      expect((await node.store.batch(4)).changes).toContainEqual(expect.objectContaining({ after: diverged.jobs[0] }));
      await until(() => expect(readdirSync(join(root, node.consensus.id))).not.toContain('memoir-agreement'));
    }
    expect(errors).toEqual([]);
  });

  it('take no write while only a diverged one could lead', async () => {
    const { open, whenReady } = clusterOf(diverged, { a: 'a' });
    const node = await open('a');
    await expect(node.run('add', 'new', { timeoutMs: 500 })).rejects.toThrow('diverged');
    await node.close();
    vi.stubEnv('MEMOIR_KEEP_STATE_OF', 'a');
    expect(await namesOf(await whenReady(await open('a')))).toEqual(['wrong']);
  });

  it('copy the leader if the old entries give them other rows', async () => {
    const { openAll, whenReady, errors } = clusterOf(tail, { a: 'early', b: 'early', c: 'early' });
    for (const node of await openAll((id) => ({ ...program({ name: id === 'c' ? 'wrong' : 'right' }), ...listed })))
      expect(await jobsOf(await whenReady(node))).toEqual(tail.jobs);
    expect(errors).toEqual([]);
  });

  it('wait in an open dispute until the operator chooses one', async () => {
    const { openAll, whenReady, root } = clusterOf(disputed, { a: 'a', b: 'b', c: 'c' });
    const waiting = await openAll();
    await until(() => expect(waiting[1].run('add', 'new', { timeoutMs: 200 })).rejects.toThrow('MEMOIR_KEEP_STATE_OF'));
    for (const node of waiting) await node.close();
    for (const id of ['a', 'b', 'c']) expect(dataIn(filesIn(join(root, id)))).toEqual(dataIn(disputed.folders[id]!));
    vi.stubEnv('MEMOIR_KEEP_STATE_OF', 'b');
    for (const node of await openAll()) expect(await namesOf(await whenReady(node))).toEqual(['two']);
  });

  it('copy the leader when they return after the upgrade', async () => {
    const { open, whenReady, errors } = clusterOf(diverged, { b: 'b', c: 'c', a: 'a' });
    const [leader] = [await open('b'), await open('c')];
    await (await whenReady(leader)).run('add', 'new');
    expect([await namesOf(await whenReady(await open('a'))), errors]).toEqual([['right', 'right'], []]);
  });
});

it.each([
  ['the leader', { a: 'a before the snapshot' }],
  ['a follower', { a: 'a', b: 'b before the snapshot' }],
])('finishes an erasure that %s has only prepared', async (_, folders) => {
  const { openAll, whenReady, root, errors } = clusterOf(erasing, folders);
  for (const node of await openAll()) {
    expect(await jobsOf(await whenReady(node))).toEqual(erasing.jobs);
    expect((await node.store.batch(4)).changes).toContainEqual(expect.objectContaining({ after: erasing.jobs[0] }));
    const withSecret = () =>
      Object.entries(filesIn(join(root, node.consensus.id))).filter(([, text]) => atob(text).includes('secret'));
    await until(() => expect(withSecret().map(([path]) => path)).toEqual([]));
  }
  expect(errors).toEqual([]);
});

it('applies the old entries once, wherever a crash interrupts the upgrade', async () => {
  const host = nodeHost();
  const copies = new Map<string, Record<string, string>>();
  const first = clusterOf(tail, { a: 'early' });
  const dir = join(first.root, 'a');
  // A copy before each change of the folder is what a kill at that moment leaves.
  const disk = Object.create(host.disk, { blocking: { value: undefined } }) as Disk;
  let isRecording = true;
  for (const method of ['rename', 'remove'] as const)
    disk[method] = (...paths: string[]) => {
      const files = Object.entries(isRecording ? filesIn(dir) : {}).filter(([path]) => !path.startsWith('lock'));
      if (isRecording) copies.set(JSON.stringify(files.map(([path]) => path).toSorted()), Object.fromEntries(files));
      return Reflect.apply(host.disk[method], host.disk, paths) as never;
    };
  const start: ConsensusPlan['start'] = async (listener) => {
    const consensus = await first.planOf('a').start(listener);
    // The claim is lost with the process.
    return { ...consensus, propose: () => ((isRecording = false), Promise.reject(new Error('killed'))) };
  };
  const log = fileLog({ dir, isCopy: false, host: { ...host, disk } });
  const killed = await testCluster().open('a', { ...program(), ...listed, log }, { start });
  await until(() => expect(isRecording).toBe(false));
  await killed.close();
  expect(copies.size).toBeGreaterThan(3);
  for (const files of [...copies.values(), filesIn(dir)]) {
    const { open, whenReady, errors } = clusterOf({ ...tail, folders: { files } }, { a: 'files' });
    await using node = await whenReady(await open('a', listed));
    expect([await jobsOf(node), node.store.lineage, errors]).toEqual([tail.jobs, tail.lineage, []]);
    expect((await node.store.batch(tail.head + 1)).meta['command']).toBe('memoir.upgrade');
    expect(await commandsOf(node)).toHaveLength(tail.head);
  }
});

it('changes nothing until a majority runs this version', async () => {
  const { open, root } = clusterOf(tail, { a: 'early', b: undefined, c: undefined });
  const node = await open('a', listed);
  await expect(node.run('add', 'new', { timeoutMs: 2500 })).rejects.toThrow('waits until b, c run this version');
  await node.close();
  expect(dataIn(filesIn(join(root, 'a')))).toEqual(dataIn(tail.folders['early']!));
});

describe('the folder of a node of 0.13', () => {
  it('opens as a single store without the files that a backup omits', async () => {
    const dir = join(testCluster().root, 'store');
    const { 'memoir-node': _, 'memoir-agreement': __, ...files } = tail.folders['a']!;
    writeFolder(dir, files);
    await using store = await openStore({ ...program(), log: fileLog({ dir, isCopy: false }) });
    expect([...store.now().jobs.scan()]).toEqual(tail.jobs);
    await store.transact((tx) => void tx.jobs.delete('early'));
    expect((await store.asOf(tail.head)).jobs.has('early')).toBe(true);
  });

  it('is restored into a new cluster, whose indexes continue', async () => {
    const { root, open, errors } = testCluster({ hasFolders: true });
    const dir = join(root, 'backup');
    writeFolder(dir, tail.folders['a']!);
    const [leader, follower] = [await open('a', program()), await open('b', program())];
    await leader.waitForRelease();
    await leader.restore(fileLog({ dir }));
    expect(await jobsOf(follower)).toEqual(tail.jobs);
    expect((await follower.run('add', 'new')).index).toBeGreaterThan(tail.index);
    for (const error of errors)
      expect(error.message).toContain('the effect mails waits, because the store was restored');
  });
});
