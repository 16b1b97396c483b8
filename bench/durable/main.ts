import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { print } from '../harness/figures.js';
import { measure, ROOT, rotated, run, type Job } from '../harness/launch.js';
import { listOf, wholeOf } from '../peers/options.js';
import { inFolder, useThreads } from './folder.js';
import { PEERS, USUAL } from './kinds.js';
import { prepare } from './prepare.js';
import { report } from './report.js';

const USAGE = `npm run bench -- durable [options]
  --rounds 9              rounds per case
  --writers 1,8,64        concurrent commits
  --peers a,b             some of ${PEERS.join(', ')}
  --only a,b              some of commits, recovery, snapshots
  --rows 1000000          rows to recover and to copy
  --seconds 3             duration of the commits
  --dir bench/results     the disk to measure; a temporary folder is created there
  --smoke                 small sizes: only checks that everything runs`;

const PARTS = ['commits', 'recovery', 'snapshots'];
/** Rows prepared for the commits. A peer that has inserted them all stops early. */
const COMMITS_MAX = 200_000;

interface Settings {
  readonly peers: readonly string[];
  readonly writers: readonly number[];
  readonly only: readonly string[];
  readonly rounds: number;
  readonly rows: number;
  readonly seconds: number;
}

/** The jobs of a round. Each group has the peers that are compared with each other. */
function groupsOf({ peers, writers, only, rounds, rows, seconds }: Settings): readonly (readonly Job[])[] {
  const base = { rounds, rows, heap: Math.max(2048, Math.ceil(rows / 200)), suffix: 0 };
  const memoir = peers.includes('memoir');
  const commits = [...writers.map((count) => [count, 'always'] as const), [Math.max(...writers), 'never'] as const];
  const most = Math.min(COMMITS_MAX, rows);
  const wanted = {
    commits: commits.map(([count, fsync]) =>
      peers.map((peer) => ({ ...base, part: 'commits', peer, rows: most, fsync, writers: count, seconds })),
    ),
    recovery: [
      [
        ...(memoir ? [{ ...base, part: 'inserts', peer: 'memoir' }] : []),
        ...(memoir ? [{ ...base, part: 'reinserts', peer: 'memoir' }] : []),
        ...(memoir ? [{ ...base, part: 'open', peer: 'memoir', suffix: Math.floor(rows / 10) }] : []),
        ...peers.map((peer) => ({ ...base, part: 'open', peer })),
      ],
    ],
    snapshots: [peers.filter((peer) => peer !== 'classic-level').map((peer) => ({ ...base, part: 'snapshot', peer }))],
  };
  return Object.entries(wanted).flatMap(([part, groups]) => (only.includes(part) ? groups : []));
}

/** Creates the stores that are opened and copied in every round. */
function fillAll(jobs: readonly Job[]): void {
  const stores = jobs.filter(({ part }) => part === 'open' || part === 'snapshot');
  const ones = new Map(stores.map((job) => [`${String(job['peer'])} ${String(job['suffix'])}`, job]));
  for (const { rounds: _rounds, ...order } of ones.values()) measure('durable', { ...order, part: 'fill' }, 0);
}

async function main(settings: Settings, dir: string, smoke: boolean): Promise<void> {
  const versions = prepare(settings.peers);
  const groups = groupsOf(settings);
  useThreads(Math.max(...settings.writers));
  await inFolder(dir, () => {
    fillAll(groups.flat());
    const results = run('durable', groups.flat(), smoke, {
      inTurn: (_, round) => groups.flatMap((jobs) => rotated(jobs, round)),
      versions,
    });
    print(results, report);
  });
}

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({
  options: {
    rounds: text,
    writers: text,
    peers: text,
    only: text,
    rows: text,
    seconds: text,
    dir: text,
    smoke: flag,
    help: flag,
  },
});
if (values.help) {
  console.log(USAGE);
} else {
  const { smoke } = values;
  const writers = (values.writers ?? (smoke ? '8' : '1,8,64')).split(',');
  const settings: Settings = {
    peers: listOf(values.peers, USUAL, PEERS),
    only: listOf(values.only, PARTS, PARTS),
    writers: writers.map((count) => wholeOf('writers', count, 1, 1)),
    rounds: wholeOf('rounds', values.rounds, smoke ? 1 : 9, 1),
    rows: wholeOf('rows', values.rows, smoke ? 2000 : 1_000_000, 10),
    seconds: values.seconds === undefined ? (smoke ? 0.2 : 3) : Number(values.seconds),
  };
  await main(settings, resolve(values.dir ?? join(ROOT, 'bench/results')), smoke);
}
