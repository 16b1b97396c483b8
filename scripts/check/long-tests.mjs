// `npm run test:long -- crash` runs some tests at a size that is too large for the gate. Variables that are already set
// replace these sizes, and further arguments go to vitest.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const CRASH_TESTS = 'file-log-kill store-crash effect-crash store-simulation file-log-crash interrupted-updates';

const RUNS = new Map([
  ['property', { sizes: { MEMOIR_RUNS: 1000 }, args: '--project property' }],
  ['model', { sizes: { MEMOIR_PROGRAMS: 10_000 }, args: '--project model' }],
  ['structures', { sizes: { MEMOIR_SEEDS: 12 }, args: '--project structures' }],
  ['simulation', { sizes: { MEMOIR_SEEDS: 2000 }, args: '--project structures simulated-cluster' }],
  ['nodes', { sizes: { MEMOIR_SEEDS: 500 }, args: '--project model model/nodes' }],
  ['pasts', { sizes: { MEMOIR_SEEDS: 1000 }, args: '--project model model/pasts' }],
  ['derived-rows', { sizes: { MEMOIR_SEEDS: 900 }, args: '--project model model/derived-rows' }],
  ['tabs', { sizes: { MEMOIR_SEEDS: 1000 }, args: '--project structures client/tabs' }],
  ['cluster', { sizes: { MEMOIR_SECONDS: 300 }, args: '--project integration store/shared-store' }],
  ['raft', { sizes: { MEMOIR_SECONDS: 600 }, args: '--project cluster faults' }],
  [
    'consumers',
    { sizes: { MEMOIR_BATCHES: 10_000_000 }, args: '--project isolated consume.slow --testTimeout 900000' },
  ],
  ['scenarios', { sizes: { MEMOIR_CONSENSUS: 'raft' }, args: '--project integration integration/scenarios' }],
  ['pipelines', { sizes: { MEMOIR_EVENTS: 300_000 }, args: '--project integration shop-analytics' }],
  ['starters', { sizes: { MEMOIR_SCALE: 1 }, args: '--project integration starter-soak' }],
  ['deploys', { sizes: { MEMOIR_DEPLOYS: 10 }, args: '--project cluster lost-machine -t deploys' }],
  [
    'rebuilds',
    {
      sizes: { MEMOIR_MIB: 64 },
      args: '--project integration large-rebuilds backups/s3 -t rebuild --testTimeout 1800000',
    },
  ],
  ['git', { sizes: { MEMOIR_COMMITS: 1000 }, args: '--project integration git-time-machine/main' }],
  ['neighbours', { sizes: { MEMOIR_TICKETS: '4500,45000' }, args: '--project integration noisy-neighbour' }],
  [
    'crash',
    {
      sizes: { MEMOIR_ROUNDS: 3000, MEMOIR_LIVES: 3000 },
      args: `--project integration --project structures ${CRASH_TESTS} --testTimeout 3600000`,
    },
  ],
]);

const [name, ...rest] = process.argv.slice(2);
const run = RUNS.get(name);
if (run === undefined) {
  console.error(`usage: npm run test:long -- NAME, where the names are: ${[...RUNS.keys()].join(', ')}`);
  process.exit(2);
}
const vitest = fileURLToPath(new URL('../../node_modules/vitest/vitest.mjs', import.meta.url));
const options = { stdio: 'inherit', env: { ...run.sizes, ...process.env } };
process.exitCode = spawnSync(process.execPath, [vitest, 'run', ...run.args.split(' '), ...rest], options).status ?? 1;
