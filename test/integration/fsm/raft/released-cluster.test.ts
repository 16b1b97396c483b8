// Clusters of three that earlier releases wrote, and whose processes got SIGKILL under load.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { gunzipSync } from 'node:zlib';

import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';

import { openNode } from '../../../../src/entries/fsm.js';
import { listTimers } from '../../../../src/entries/index.js';
import { fileLog } from '../../../../src/entries/log-file.js';
import { hashicorpRaft } from '../../../../src/entries/raft.js';
import {
  ADDRESSES,
  MEMBERS,
  secondRelease,
  type MemberId,
  type Recorded,
} from '../../../compatibility/golden/generators/releases/killed-cluster.js';
import { testFolder } from '../../../support/folders/temporary-folders.js';
import { root } from '../../../support/repository/repository.js';
import { buildRaftd, until } from '../../../support/state-machines/raft-nodes.js';

const patiently = { timeoutMs: 40_000 };

/** Returns what the clients were told, and the contents of the files by their paths, decompressed. */
function readCluster(commit: string) {
  const golden = join(root, `test/compatibility/golden/killed-cluster-${commit}`);
  const files = new Map(
    readdirSync(golden, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => {
        const file = join(parentPath, name);
        const bytes = readFileSync(file);
        return [relative(golden, file).replace(/\.gz$/, ''), name.endsWith('.gz') ? gunzipSync(bytes) : bytes];
      }),
  );
  return { files, recorded: JSON.parse(files.get('recorded.json')!.toString()) as Recorded };
}

beforeAll(buildRaftd, 120_000);

// The addresses are fixed, so test runs on one machine take turns. As in `freePorts`, a UDP port is the lock.
beforeAll(async () => {
  async function lock() {
    const socket = createSocket('udp4').bind(Number(ADDRESSES.a.split(':')[1]), '127.0.0.1');
    await once(
      socket.on('error', () => socket.close()),
      'listening',
    );
    return socket;
  }
  const socket = await vi.waitFor(lock, { timeout: 300_000, interval: 200 });
  return () => void socket.close();
}, 310_000);

/** Lets the clock continue two minutes after the kill: an id is remembered for only a day. */
function setClock({ acknowledged }: Recorded): void {
  const now = Date.now.bind(Date);
  const shift = Math.max(...acknowledged.map(({ value }) => value.at)) + 120_000 - now();
  const spy = vi.spyOn(Date, 'now').mockImplementation(() => now() + shift);
  onTestFinished(() => spy.mockRestore());
}

interface Start {
  readonly members?: readonly MemberId[];
  /** Matches the files that are not copied. */
  readonly lost?: RegExp;
}

async function start({ files, recorded }: ReturnType<typeof readCluster>, { members = MEMBERS, lost }: Start) {
  const folder = testFolder();
  for (const [path, bytes] of files) {
    if (lost?.test(path)) continue;
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), bytes);
  }
  setClock(recorded);
  const errors: unknown[] = [];
  async function open(id: MemberId) {
    const raft = { id, dir: join(folder, id, 'raft'), address: ADDRESSES[id], bootstrap: ADDRESSES, onLog() {} };
    const node = await openNode({
      ...secondRelease,
      stateHash: true,
      consensus: hashicorpRaft(raft),
      log: fileLog({ dir: join(folder, id, 'store'), isCopy: false }),
      environment: 'golden',
      onError: (error) => void errors.push(error),
    });
    onTestFinished(() => node.close());
    await node.waitForRelease();
    return node;
  }
  return { nodes: await Promise.all(members.map(open)), errors };
}

type Node = Awaited<ReturnType<typeof start>>['nodes'][number];

/** Each acknowledged job has the row of its answer. Any other job was under way at the kill, and has run once. */
async function expectJobs(node: Node, { acknowledged, unanswered }: Recorded): Promise<void> {
  const jobs = await node.read((db) => [...db.jobs.scan()], patiently);
  const answered = jobs.filter(({ id }) => !unanswered.includes(id));
  expect(new Set(answered)).toEqual(new Set(acknowledged.map(({ value }) => value)));
  expect(jobs.filter(({ runs }) => runs !== 1)).toEqual([]);
}

async function expectTimers(node: Node, { timers }: Recorded): Promise<void> {
  const fired = [...timers.fired, ...timers.dueAfterKill].toSorted().map((id) => ({ id, count: 1 }));
  await until(async () => expect(await node.read((db) => [...db.fired.scan()], patiently)).toEqual(fired));
  const waiting = await node.read((db) => listTimers(db).map(({ key }) => key), patiently);
  expect(waiting).toEqual(timers.waiting);
}

/** Each answer names the batch with its event, and so does that of the write set. */
async function expectHistory(node: Node, { acknowledged, undone }: Recorded, from: number): Promise<void> {
  const eventsAt = new Map<number, unknown>();
  const { head } = node.store;
  for await (const { offset, events } of node.store.follow({ from })) {
    eventsAt.set(offset, events);
    if (offset >= head) break;
  }
  for (const { offset, value } of acknowledged.filter((one) => one.offset >= from))
    expect(eventsAt.get(offset)).toMatchObject([{ type: 'Added', data: { id: value.id } }]);
  expect(eventsAt.get(undone.offset)).toMatchObject([{ type: 'Undone', data: { id: undone.id } }]);
}

async function expectIdsRemembered(node: Node, { acknowledged, undone, rejectedCallId }: Recorded): Promise<void> {
  const repetitions = acknowledged.map(async ({ callId: id, value }) => {
    if (id === undefined) return;
    expect(await node.run('add', value.id, { ...patiently, id })).toMatchObject({ value, repeated: true });
  });
  await Promise.all(repetitions);
  // The job is gone, so the command would succeed if it ran again.
  const rejected = node.run('expectAbsent', undone.id, { ...patiently, id: rejectedCallId });
  await expect(rejected).rejects.toMatchObject({ code: 'Taken' });
}

/** One node delivers each job after the position of `broker`, up to the newest one, once. */
async function expectSubscriptionContinued(nodes: readonly Node[], recorded: Recorded, newest: string): Promise<void> {
  const { acknowledged, unanswered, undone } = recorded;
  const delivered: string[] = [];
  for (const { store } of nodes)
    store.changes({ name: 'broker', events: ['Added'] }).subscribe(({ ack, events }) => {
      delivered.push(...events.map(({ data }) => data.id));
      ack();
    });
  await until(() => expect(delivered).toContain(newest));
  const later = acknowledged.filter(({ offset }) => offset > recorded.brokerOffset).map(({ value }) => value.id);
  expect(delivered.filter((id) => !unanswered.includes(id)).toSorted()).toEqual(
    [...later, undone.id, newest].toSorted(),
  );
}

describe.each([
  { release: '0.13', commit: '1f6edc7', raftLog: 'raft.db' },
  { release: '0.14', commit: 'bb1e1b1', raftLog: 'log-1/000007.log' },
])('the cluster of $release', ({ commit, raftLog }) => {
  const cluster = readCluster(commit);
  const { files, recorded } = cluster;
  const { acknowledged, undone } = recorded;

  it("has acknowledged entries that are only in Raft's log", () => {
    const pathsWith = (text: string) => [...files].filter(([, bytes]) => bytes.includes(text)).map(([path]) => path);
    const inRaft = [...MEMBERS.map((id) => `${id}/raft/${raftLog}`), 'recorded.json'];
    for (const text of ['tail 1', 'tail timer', 'tail century', undone.id, recorded.rejectedCallId])
      expect(pathsWith(text).toSorted(), text).toEqual(inRaft);
  });

  it.each<Start & { readonly name: string }>([
    { name: 'all files' },
    { name: 'the two followers', members: MEMBERS.filter((id) => id !== recorded.leader) },
    { name: "Raft's snapshots and entries", lost: /\/store\// },
  ])('finds every acknowledged write exactly once in $name', { timeout: 120_000 }, async (options) => {
    const { nodes, errors } = await start(cluster, options);
    const first = nodes[0]!;
    expect([first.store.lineage, await first.consensus.status()]).toMatchObject([
      recorded.lineage,
      { clusterId: recorded.clusterId },
    ]);
    for (const node of nodes) {
      await expectJobs(node, recorded);
      await expectTimers(node, recorded);
    }
    await expectIdsRemembered(first, recorded);
    await expectJobs(first, recorded);

    // Users hold indexes as fencing tokens. The sequence has also counted the undone job.
    const count = await first.read((db) => db.jobs.size, patiently);
    const { index, value } = await first.run('add', 'new', patiently);
    expect(index).toBeGreaterThan(Math.max(...acknowledged.map((one) => one.index)));
    expect(value.number).toBe(count + 2);
    for (const node of nodes) {
      await node.waitFor(index);
      expect(node.stateHash(index)).toBe(first.stateHash(index));
      // Without its folder, a node has only the batches after Raft's snapshot.
      await expectHistory(node, recorded, options.lost ? recorded.brokerOffset : 1);
    }
    await expectSubscriptionContinued(nodes, recorded, 'new');
    // On a busy machine, a node warns that its start takes long.
    const harmless = options.lost ? ['NodeStale', 'HistoryIncomplete'] : ['NodeStale'];
    for (const error of errors) expect(error).toMatchObject({ isWarning: true, reason: expect.toBeOneOf(harmless) });
  });
});
