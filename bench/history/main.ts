import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { prepare } from '../durable/prepare.js';
import { Figures } from '../harness/figures.js';
import { run, type Job } from '../harness/launch.js';
import { report } from './report.js';
import { ROOT_VARIABLE } from './stored.js';

const USAGE = `npm run bench:history -- [options]
  --versions 1000000   retained row versions
  --rounds 15          measurements per read; use at least 9
  --transactions 10000000  the length of the log in files
  --quick              a million transactions
  --only a,b           some of head, views, opening, below, closing, compacting, stored
  --smoke              small sizes: only checks that everything runs`;

const text = { type: 'string' } as const;
const { values } = parseArgs({
  options: {
    ...{ versions: text, rounds: text, only: text },
    transactions: text,
    quick: { type: 'boolean', default: false },
    smoke: { type: 'boolean', default: false },
    help: { type: 'boolean', default: false },
  },
});
if (values.help) {
  console.log(USAGE);
} else {
  const { smoke } = values;
  const total = Number(values.versions ?? (smoke ? 2000 : 1_000_000));
  const rounds = Number(values.rounds ?? (smoke ? 2 : 15));
  const [cold, hot] = [Math.ceil(total / 10), Math.ceil(total / 1000)];
  const heap = Math.max(2048, Math.ceil(total / 250));
  const base = { rounds: 1, heap, times: rounds };
  const jobs = [
    { ...base, part: 'head', rows: cold, versions: 10 },
    { ...base, part: 'views', rows: cold, versions: 2 },
    { ...base, part: 'views', rows: cold, versions: 10 },
    { ...base, part: 'views', rows: hot, versions: 1000 },
    { ...base, part: 'opening', rows: Math.ceil(total / 1000), versions: 10 },
    { ...base, part: 'opening', rows: Math.ceil(total / 100), versions: 10 },
    { ...base, part: 'opening', rows: cold, versions: 10 },
    { ...base, part: 'below', rows: cold, versions: 10 },
    { ...base, part: 'closing', rows: cold, versions: 10 },
    { ...base, part: 'compacting', rows: cold, versions: 10 },
  ];
  const only = values.only?.split(',') ?? [...jobs.map(({ part }) => part), 'stored'];
  const length = Number(values.transactions ?? (values.quick ? 1_000_000 : 10_000_000));
  const stored = only.includes('stored') ? storedJobs(smoke ? [10_000] : [100_000, length], rounds, smoke) : [];
  const versions = prepare(smoke || stored.length === 0 ? [] : ['better-sqlite3']);
  const folder = (process.env[ROOT_VARIABLE] = mkdtempSync(join(tmpdir(), 'memoir-history-')));
  try {
    const selected = [...jobs.filter(({ part }) => only.includes(part)), ...stored];
    console.log(report(new Figures([run('history', selected, smoke, { versions })])));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** For logs of these lengths. A smoke run leaves out SQLite, which takes minutes to compile. */
function storedJobs(lengths: readonly number[], times: number, isSmoke: boolean): readonly Job[] {
  const base = { heap: 4096, times, hasSqlite: !isSmoke };
  const each = (part: string, rounds: number): Job[] => lengths.map((rows) => ({ ...base, part, rows, rounds }));
  return [
    ...each('storedWrite', 1),
    ...each('storedOpening', times),
    ...each('storedReads', 1),
    ...each('storedCommands', Math.ceil(times / 3)),
    { ...base, part: 'storedCommits', rows: isSmoke ? 10_000 : 50_000, rounds: 1 },
  ];
}
