import { loadavg } from 'node:os';

import { shownOrigin } from '../harness/figures.js';
import { originOf, rotated, save } from '../harness/launch.js';
import { kindOf } from './kinds.js';
import { heapFlag, measureRound } from './measure.js';
import { readOptions, USAGE, type Options } from './options.js';
import { MEMOIR } from './places.js';
import { isGo, prepare, versionsOf } from './prepare.js';
import { report } from './report.js';
import { Results, type Sample } from './results.js';

/** Peers that run with the same number of rows. */
interface Group {
  readonly rows: number;
  readonly peers: readonly string[];
}

/** Peers with a limit on rows are compared with go-memdb in a separate group. */
function groupsOf(peers: readonly string[], rows: number): readonly Group[] {
  const rowsOf = (peer: string) => (isGo(peer) ? rows : Math.min(rows, kindOf(peer).rowsMax ?? rows));
  const sizes = [...new Set([rows, ...peers.map(rowsOf)])];
  const groups = sizes.map((size) => ({
    rows: size,
    peers: peers.filter((peer) => rowsOf(peer) === size || peer === 'go-memdb'),
  }));
  return groups.filter((group) => group.rows === rows || group.peers.some((peer) => peer !== 'go-memdb'));
}

/** The entry of a build of memoir. Other peers ignore it. */
function entryOf(peer: string, builds: Options['builds']): string {
  return builds.find(({ name }) => name === peer)?.entry ?? MEMOIR;
}

function setupOf(peer: string, { builds }: Options): string | undefined {
  return kindOf(peer, entryOf(peer, builds)).setup;
}

/** Runs every peer once per round. Memory hardly varies, so the first round alone measures it. */
async function measureAll({ peers, rows }: Group, options: Options, data: string): Promise<readonly Sample[]> {
  const { cap, only, builds, lockstep } = options;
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
  const { peers, data } = prepare(options);
  const groups = groupsOf(peers, options.rows);
  console.error(
    `node runs with --expose-gc ${groups.map(({ rows }) => `${heapFlag(rows)} (${rows} rows)`).join(', ')}`,
  );
  const setups = Object.fromEntries(peers.filter((peer) => !isGo(peer)).map((peer) => [peer, setupOf(peer, options)]));
  for (const [peer, setup] of Object.entries(setups)) if (setup !== undefined) console.error(`${peer}: ${setup}`);

  const samples: Sample[] = [];
  for (const group of groups) samples.push(...(await measureAll(group, options, data)));
  const results = groups.map(({ rows }) => new Results(rows, samples));
  const mismatches = results.flatMap((one) => one.mismatches());
  const run = {
    bench: 'peers',
    smoke: options.smoke,
    ...originOf(versionsOf(peers)),
    setups,
    options,
    mismatches,
    samples,
  };
  console.error(save(run));
  console.log(results.map(report).join('\n\n'));
  console.log(`\n\`memoir-default\` runs in the default mode, other builds of memoir in production mode.`);
  console.log(`Measured on ${shownOrigin(run)}.`);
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
