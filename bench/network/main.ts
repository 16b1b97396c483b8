import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { build, originOf, ROOT, rotated, run, type Job } from '../harness/launch.js';
import { MODES } from '../harness/mode.js';
import { listOf, wholeOf } from '../peers/options.js';
import { versionIn } from '../peers/prepare.js';
import { SECTION } from '../summary/pages.js';
import { report } from './report.js';
import { PAGE_ROWS, PAGES } from './workload.js';

const PAGE = 'bench/network/RESULTS.md';
const PARTS = ['transfers', 'broadcast', 'users', 'client', 'memory', 'neighbour'];
const PEERS = ['memoir', 'sqlite'];

const USAGE = `npm run bench -- network [options]
  --only a,b          some of ${PARTS.join(', ')}
  --peers a,b         some of ${PEERS.join(', ')}, for the transfers
  --rounds 5          rounds of the transfers and the client
  --mode production   memoir's mode, in the server and the client
  --publish           writes the tables to ${PAGE}
  --smoke             small sizes, memoir alone: only checks that everything runs`;

const FULL = { accounts: 100_000, connections: 50, many: 10_000, batches: 1000, budget: 1800, repeats: 7 };
const SMOKE = { accounts: 1000, connections: 4, many: 50, batches: 10, budget: 60, repeats: 1 };
const NEIGHBOUR = {
  full: { rows: 45_000, batches: 20_000, budget: 5000 },
  smoke: { rows: 500, batches: 100, budget: 40 },
};

function jobsOf(sizes: typeof FULL, peers: readonly string[], rounds: number, mode: string): readonly Job[] {
  const { accounts, connections, many, batches, budget, repeats } = sizes;
  const isFull = sizes === FULL;
  const readers = many / 10;
  const common = { peer: 'memoir', rows: many, mode, batches, budget, repeats, heap: 4096, rounds: 1 };
  return [
    ...peers.map((peer) => ({ ...common, part: 'transfers', peer, rows: accounts, clients: connections, rounds })),
    { ...common, part: 'broadcast', clients: many },
    ...[10, many].map((clients) => ({ ...common, part: 'users', clients, rows: clients })),
    { ...common, part: 'client', clients: 1, rounds },
    { ...common, part: 'memory', clients: readers, rows: readers * PAGES * PAGE_ROWS, budget: isFull ? 15_000 : 0 },
    { ...common, part: 'neighbour', ...(isFull ? NEIGHBOUR.full : NEIGHBOUR.smoke) },
  ];
}

function sqliteVersion(): string {
  const folder = join(ROOT, 'bench/queries/node_modules/better-sqlite3');
  if (existsSync(folder)) return versionIn(folder);
  throw new Error('better-sqlite3 is not installed: run npm ci --prefix bench/queries, or pass --peers memoir');
}

function publish(tables: string): void {
  const path = join(ROOT, PAGE);
  const section = `<!-- network:begin -->\n\n${tables}\n\n<!-- network:end -->`;
  writeFileSync(path, readFileSync(path, 'utf8').replace(SECTION, section));
  execFileSync('npx', ['oxfmt', PAGE], { cwd: ROOT, stdio: ['ignore', 2, 2] });
}

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({
  options: { only: text, peers: text, rounds: text, mode: text, publish: flag, smoke: flag, help: flag },
});
if (values.help) {
  console.log(USAGE);
} else {
  const { smoke } = values;
  if (
    values.publish &&
    (smoke || (values.only ?? values.peers) !== undefined || originOf({}).commit.endsWith('-dirty'))
  )
    throw new Error('--publish needs a whole run of sources that are committed');
  const parts = listOf(values.only, PARTS, PARTS);
  const peers = listOf(values.peers, smoke ? ['memoir'] : PEERS, PEERS);
  const [mode] = listOf(values.mode, ['production'], MODES);
  const rounds = wholeOf('rounds', values.rounds, smoke ? 1 : 5, 1);
  const jobs = jobsOf(smoke ? SMOKE : FULL, peers, rounds, mode!).filter(({ part }) => parts.includes(part));
  const versions = jobs.some((job) => job['peer'] === 'sqlite') ? { 'better-sqlite3': sqliteVersion() } : {};
  build();
  const tables = report(run('network', jobs, smoke, { versions, inTurn: rotated }));
  console.log(tables);
  if (values.publish) publish(tables);
}
