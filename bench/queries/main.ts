import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { build, run, type Job } from '../harness/launch.js';
import { MODES } from '../harness/mode.js';
import { listOf, wholeOf } from '../peers/options.js';
import { versionIn } from '../peers/prepare.js';
import { report } from './report.js';

const USAGE = `npm run bench -- queries [options]
  --rows 100000,1000000   numbers of issues; the goals are for the first
  --peers a,b             some of memoir, tanstack, sqlite
  --rounds 5              rounds per measurement
  --mode development      memoir's mode; development is its default
  --slow                  runs TanStack DB with more than 100,000 issues too, which takes minutes
  --smoke                 2,000 issues, memoir alone: only checks that everything runs`;

const INSTALL = 'npm ci --prefix bench/queries';
const PACKAGES: Readonly<Record<string, string>> = { tanstack: '@tanstack/db', sqlite: 'better-sqlite3' };
const PEERS = ['memoir', ...Object.keys(PACKAGES)];
const FEW_ROWS = 100_000;

/** @throws if a package is missing */
function versionsOf(peers: readonly string[]): Readonly<Record<string, string>> {
  const versions = peers
    .flatMap((peer) => PACKAGES[peer] ?? [])
    .map((name) => {
      const folder = join(import.meta.dirname, 'node_modules', name);
      if (!existsSync(folder)) throw new Error(`${name} is not installed: run ${INSTALL}, or pass --peers memoir`);
      return [name, versionIn(folder)] as const;
    });
  return Object.fromEntries(versions);
}

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({
  options: { rows: text, peers: text, rounds: text, mode: text, slow: flag, smoke: flag, help: flag },
});
if (values.help) {
  console.log(USAGE);
} else {
  const { smoke, slow, rows: sizes = smoke ? '2000' : '100000,1000000' } = values;
  const peers = listOf(values.peers, smoke ? ['memoir'] : PEERS, PEERS);
  const [mode] = listOf(values.mode, ['development'], MODES);
  const repeats = wholeOf('rounds', values.rounds, smoke ? 1 : 5, 1);
  const common = { mode, repeats, budget: smoke ? 5 : 150, others: smoke ? 100 : 10_000, heap: 8192, rounds: 1 };
  const jobs = sizes.split(',').flatMap((size): readonly Job[] => {
    const rows = wholeOf('rows', size, FEW_ROWS, 2000);
    const parts = peers.filter((peer) => peer !== 'tanstack' || rows <= FEW_ROWS || slow);
    return parts.map((part) => ({ part, rows, weigh: !smoke && rows <= FEW_ROWS, ...common }));
  });
  const versions = versionsOf(peers);
  build();
  console.log(report(run('queries', jobs, smoke, { versions })));
}
