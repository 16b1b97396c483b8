import { withDatabase } from '../cluster/database.js';
import { report as clusterReport } from '../cluster/report.js';
import { measureTransfers } from '../cluster/transfers.js';
import { measureWriters } from '../cluster/writers.js';
import { prepare } from '../durable/prepare.js';
import type { Sample } from '../harness/launch.js';
import { memoryJobs as historyJobs, storedJobs } from '../history/jobs.js';
import { report as historyReport } from '../history/report.js';
import { heapFor, memoryJobs } from '../scale/jobs.js';
import { report as scaleReport } from '../scale/report.js';
import { fsm, live, projections, schemas, snapshots } from './features.js';
import { allRounds, type Group } from './group.js';
import { memdb, others } from './in-memory.js';
import { available, commits, opening } from './on-disk.js';

const scale: Group = {
  rounds: 1,
  measure: ({ usual, many }) =>
    allRounds('scale', [{ part: 'operations', rows: many, heap: heapFor(many), rounds: 1 }, ...memoryJobs(usual)]),
  report: scaleReport,
};

const history: Group = {
  rounds: 1,
  measure({ versions, times }) {
    const jobs = historyJobs(versions, times).filter(({ part }) => part !== 'opening' && part !== 'compacting');
    return allRounds('history', jobs);
  },
  report: historyReport,
};

const stored: Group = {
  rounds: 1,
  prepare: (sizes) => prepare(available(['better-sqlite3'], sizes)),
  measure(sizes) {
    const hasSqlite = available(['better-sqlite3'], sizes).length > 0;
    return allRounds('history', storedJobs(sizes.logs, Math.min(3, sizes.times), hasSqlite));
  },
  report: historyReport,
};

const cluster: Group = {
  rounds: 1,
  async measure({ seconds, smoke }, round) {
    const samples: Sample[] = [];
    const load = { clients: 60, warmup: seconds, seconds: Math.max(0.5, seconds) };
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
  rounds: 1,
  measure: ({ seconds, smoke }) =>
    withDatabase('postgres', false, ([url]) =>
      measureTransfers({ url: url!, clients: 60, rounds: smoke ? 1 : 3, warmup: seconds, seconds: seconds / 2 }),
    ),
  report: clusterReport,
};

/** All groups. When time is short, the earlier ones get their further rounds. */
export const GROUPS: Readonly<Record<string, Group>> = {
  memdb,
  opening,
  commits,
  others,
  snapshots,
  fsm,
  live,
  schemas,
  projections,
  scale,
  history,
  stored,
  cluster,
  postgres,
};
