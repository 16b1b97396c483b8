import { loadavg } from 'node:os';

import { shownOrigin } from '../harness/figures.js';
import { build, originOf, rotated, save } from '../harness/launch.js';
import { MEMDB, SQLITE } from '../harness/peer-titles.js';
import { measureRound } from './measure.js';
import { readOptions, USAGE, type Options } from './options.js';
import { MEMOIR } from './places.js';
import { prepareMemdb, prepareSqlite, rowsFile } from './prepare.js';
import { report } from './report.js';
import { Results, type Sample } from './results.js';

/** The entry of a build of memoir. Other peers ignore it. */
function entryOf(peer: string, builds: Options['builds']): string {
  return builds.find(({ name }) => name === peer)?.entry ?? MEMOIR;
}

/** Runs every peer once per round. Memory hardly varies, so the first round alone measures it. */
async function measureAll(options: Options, data: string): Promise<readonly Sample[]> {
  const { peers, rows, cap, only, builds, lockstep } = options;
  const samples: Sample[] = [];
  for (let round = 1; round <= options.rounds; round++) {
    const begin = Date.now();
    const common = { rows, cap, only, data, lockstep, memory: round === 1 };
    const orders = rotated(peers, round).map((peer) => ({ ...common, peer, memoir: entryOf(peer, builds) }));
    const results = await measureRound(orders);
    samples.push(...results.map((result, i) => ({ peer: orders[i]!.peer, rows, round, ...result })));
    const seconds = ((Date.now() - begin) / 1000).toFixed(0);
    console.error(`round ${round} of ${options.rounds}: ${rows} rows, ${seconds} s, load ${loadavg()[0]!.toFixed(1)}`);
  }
  return samples;
}

async function main(options: Options): Promise<void> {
  const { peers, smoke } = options;
  const versions = { ...(peers.includes(MEMDB) && prepareMemdb()), ...(peers.includes(SQLITE) && prepareSqlite()) };
  build();
  const samples = await measureAll(options, rowsFile(options.rows));
  const results = new Results(options.rows, samples);
  const mismatches = results.mismatches();
  const run = { bench: 'peers', smoke, ...originOf(versions), options, mismatches, samples };
  console.error(save(run));
  console.log(report(results));
  console.log(`\nMeasured on ${shownOrigin(run)}.`);
  for (const { peer, workload, rows, round, got, expected, of } of mismatches)
    console.error(
      `${workload} (${rows} rows, round ${round}): the checksum of ${peer} is ${got}, that of ${of} ${expected}`,
    );
  if (mismatches.length > 0) process.exitCode = 1;
}

if (process.argv.includes('--help')) {
  console.log(USAGE);
  process.exit(0);
}
try {
  await main(readOptions(process.argv.slice(2)));
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 2;
}
