/** A member of the cluster that `make-killed-cluster.ts` starts and kills. */
import { join } from 'node:path';

import { openNode } from 'memoir/fsm';
import { fileLog } from 'memoir/log/file';
import { hashicorpRaft } from 'memoir/raft';

import type { Disk } from '../../../../../src/storage/file/host/disk.js';
import { nodeHost } from '../../../../../src/storage/file/host/node-host.js';
import { answerCalls, reporter } from '../../../../package/cluster/answer-calls.js';
import { ADDRESSES, firstRelease, secondRelease, type MemberId } from './killed-cluster.js';

const { id, dir, release } = JSON.parse(process.argv[2]!) as { id: MemberId; dir: string; release: number };
const patiently = { timeoutMs: 60_000 };

// A node answers before it writes its folder. A stalled disk makes that gap wide enough for entries of every kind.
let isStalled = false;
const host = nodeHost();
const disk: Disk = Object.assign(Object.create(host.disk) as Disk, {
  blocking: undefined,
  async open(...args: Parameters<Disk['open']>) {
    const file = await host.disk.open(...args);
    const write = file.write.bind(file);
    if (/log-\d+\.avro/.test(args[0])) file.write = (...rest) => (isStalled ? new Promise(() => {}) : write(...rest));
    return file;
  },
});

const node = await openNode({
  ...((release === 1 ? firstRelease : secondRelease) as typeof secondRelease),
  consensus: hashicorpRaft({ id, dir: join(dir, 'raft'), address: ADDRESSES[id], bootstrap: ADDRESSES }),
  log: fileLog({ dir: join(dir, 'store'), host: { ...host, disk } }),
  environment: 'golden',
  onError: reporter(id),
});
await node.waitForRelease();

const calls = {
  add: (job: string, callId?: string) => node.run('add', job, { ...patiently, ...(callId && { id: callId }) }),
  remind: (key: string, afterMs: number) => node.run('remind', { id: key, afterMs }, patiently),
  expectAbsent: (job: string, callId: string) => node.run('expectAbsent', job, { ...patiently, id: callId }),
  hasFired: (key: string) => node.read((db) => db.fired.has(key), patiently),
  undo: async (offset: number, job: string) =>
    (await node.undo(offset, { compensate: (tx) => tx.emit('Undone', { id: job }) })).offset,
  /** Starts the subscription `broker`, which acknowledges the batches up to the one that adds this job. */
  subscribeUntil(job: string) {
    let isDone = false;
    node.store.changes({ name: 'broker', from: 1, events: ['Added'] }).subscribe(({ ack, events }) => {
      if (!isDone) ack();
      isDone ||= events.some(({ data }) => data.id === job);
    });
  },
  /** Takes a snapshot in Raft's folder, and deletes no entry. */
  saveRaftSnapshot: () => node.consensus.compact(0),
  stall: () => void (isStalled = true),
  describe: async () => {
    const { clusterId, leader } = await node.consensus.status();
    return { lineage: node.store.lineage, clusterId: clusterId!, leader: leader as MemberId };
  },
};
export type Calls = typeof calls;

process.on('SIGTERM', () => void node.close().then(() => process.exit(0)));
answerCalls(calls);
