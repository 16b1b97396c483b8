import { parseArgs } from 'node:util';

import { withDatabase } from '../cluster/database.js';
import { inFolder } from '../durable/folder.js';
import { prepare } from '../durable/prepare.js';
import { print } from '../harness/figures.js';
import { RESULTS, run } from '../harness/launch.js';
import { memoryJobs, pastJobs, postgresJobs, storedJobs } from './jobs.js';
import { POSTGRES } from './postgres.js';
import { report } from './report.js';

const USAGE = `npm run bench -- history [options]
  --versions 1000000   retained row versions
  --rounds 15          measurements per read; use at least 9
  --transactions 10000000  the length of the log in files
  --quick              a million transactions
  --only a,b           some of head, views, opening, below, closing, compacting, stored, postgres, past
  --smoke              small sizes: only checks that everything runs`;

const text = { type: 'string' } as const;
const { values } = parseArgs({
  options: {
    versions: text,
    rounds: text,
    only: text,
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
  const jobs = memoryJobs(total, rounds);
  const only = values.only?.split(',') ?? [...jobs.map(({ part }) => part), 'stored', 'postgres', 'past'];
  const length = Number(values.transactions ?? (values.quick ? 1_000_000 : 10_000_000));
  // A smoke run leaves out SQLite, which takes minutes to compile.
  const stored = only.includes('stored') ? storedJobs(smoke ? [10_000] : [100_000, length], rounds, !smoke) : [];
  const pastRounds = Number(values.rounds ?? 3);
  const pastOfSize = smoke
    ? pastJobs([1000], 1500, 1, false)
    : pastJobs([100_000, 1_000_000], 300_000, pastRounds, true);
  const past = only.includes('past') ? pastOfSize : [];
  const versions = prepare(smoke || stored.length + past.length === 0 ? [] : ['better-sqlite3']);
  const postgres = only.includes('postgres') ? postgresJobs(smoke ? [10_000] : [100_000, 1_000_000], rounds) : [];
  const selected = [...jobs.filter(({ part }) => only.includes(part)), ...stored, ...postgres, ...past];
  const measure = () => inFolder(RESULTS, () => print(run('history', selected, smoke, { versions }), report));
  if (postgres.length + past.length === 0) await measure();
  else {
    await withDatabase('postgres', false, ([url]) => {
      process.env[POSTGRES] = url;
      return measure();
    });
  }
}
