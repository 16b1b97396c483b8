import { withDatabase } from '../cluster/database.js';
import { report as clusterReport } from '../cluster/report.js';
import { measureTransfers } from '../cluster/transfers.js';
import { measureWriters } from '../cluster/writers.js';
import { available, prepare } from '../durable/prepare.js';
import type { Sample } from '../harness/launch.js';
import { memoryJobs as historyJobs, storedJobs } from '../history/jobs.js';
import { report as historyReport } from '../history/report.js';
import { measureClusters, prepareClusters } from '../raft/measure.js';
import { PEERS } from '../raft/peers.js';
import { report as raftReport } from '../raft/report.js';
import { FULL, SMOKE } from '../raft/workload.js';
import { heapFor, memoryJobs } from '../scale/jobs.js';
import { report as scaleReport } from '../scale/report.js';
import { fsm, live, projections, schemas, snapshots } from './features.js';
import { inOrder, type Group } from './group.js';
import { memdb, others } from './in-memory.js';
import { backup, commits, restart } from './on-disk.js';

const scale: Group = {
  measure({ usual, many }, round) {
    // Memory is the same in each round.
    const memory = round === 1 ? memoryJobs(usual) : [];
    return inOrder('scale', [{ part: 'operations', rows: many, heap: heapFor(many), rounds: 1 }, ...memory], round);
  },
  report: scaleReport,
};

const history: Group = {
  measure({ versions, times }, round) {
    const jobs = historyJobs(versions, times).filter(({ part }) => part !== 'opening' && part !== 'compacting');
    return inOrder('history', jobs, round);
  },
  report: historyReport,
};

const stored: Group = {
  prepare: (sizes) => prepare(available(['better-sqlite3'], sizes)),
  measure(sizes, round) {
    const hasSqlite = available(['better-sqlite3'], sizes).length > 0;
    // All rounds read the same logs, and the group `restart` measures replay.
    const skipped = round === 1 ? ['storedFollow'] : ['storedFollow', 'storedWrite'];
    const jobs = storedJobs(sizes.logs, 1, hasSqlite).filter(({ part }) => !skipped.includes(part));
    return inOrder('history', jobs, round);
  },
  report: historyReport,
};

const cluster: Group = {
  async measure({ seconds, warmup, smoke }, round) {
    const samples: Sample[] = [];
    const load = { clients: 60, warmup, seconds: Math.max(0.5, seconds) };
    for (const engine of smoke ? ['etcd'] : ['etcd', 'jetstream']) {
      await withDatabase(engine, false, async (urls) => {
        for (const writing of smoke ? [3] : [1, 3])
          samples.push(await measureWriters({ ...load, engine, urls }, writing, round));
      });
    }
    return samples;
  },
  report: clusterReport,
};

const postgres: Group = {
  async measure({ seconds, warmup }, round) {
    const samples = await withDatabase('postgres', false, ([url]) =>
      measureTransfers({ url: url!, clients: 60, rounds: 1, warmup, seconds }),
    );
    return samples.map((sample) => ({ ...sample, round }));
  },
  report: clusterReport,
};

const raft: Group = {
  prepare: () => prepareClusters(Object.keys(PEERS)),
  measure: ({ smoke }, round) => measureClusters(Object.keys(PEERS), smoke ? SMOKE : FULL, round),
  report: raftReport,
};

export const GROUPS: Readonly<Record<string, Group>> = {
  memdb,
  restart,
  commits,
  backup,
  others,
  snapshots,
  fsm,
  raft,
  live,
  schemas,
  projections,
  scale,
  history,
  stored,
  cluster,
  postgres,
};
