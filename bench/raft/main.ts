import { loadavg } from 'node:os';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { inFolder } from '../durable/folder.js';
import { print } from '../harness/figures.js';
import { originOf, RESULTS, rotated, save, type Sample } from '../harness/launch.js';
import { listOf, wholeOf } from '../peers/options.js';
import { HEAP, PEERS } from './peers.js';
import { Processes } from './processes.js';
import { report } from './report.js';
import { CASES, measureCases, type Sizes } from './workload.js';

const USAGE = `npm run bench -- raft [options]
  --peers memoir,etcd   the clusters; the variable ETCD names another etcd than the pinned one
  --rounds 3            rounds; each starts new clusters, one after the other
  --seconds 3           duration of each of the eight measurements
  --warmup 20           seconds of load before the first one
  --dir bench/results   the disk to measure; a temporary folder is created there
  --smoke               a short run that only checks that everything works`;

function secondsOf(name: string, given: string | undefined, otherwise: number): number {
  const value = given === undefined ? otherwise : Number(given);
  if (!Number.isFinite(value) || value < 0) throw new Error(`--${name} must be a number from 0`);
  return value;
}

/** Starts a cluster, measures all cases, and stops it. */
async function measure(peer: string, sizes: Sizes, dir: string, round: number): Promise<readonly Sample[]> {
  const processes = new Processes();
  try {
    const timings = await measureCases(await PEERS[peer]!.start(processes, dir), sizes);
    const order = { part: 'calls', rows: sizes.keys, heap: HEAP, peer, seconds: sizes.seconds, warmup: sizes.warmup };
    return CASES.map((one, i) => ({ order: { ...order, ...one }, round, figures: { ...timings[i]! } }));
  } catch (error) {
    console.error(`${processes.logs()}\n${peer}, round ${round} failed`);
    throw error;
  } finally {
    await processes.stop();
  }
}

async function main(): Promise<void> {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  const { values } = parseArgs({
    options: { peers: text, rounds: text, seconds: text, warmup: text, dir: text, smoke: flag },
  });
  const { smoke } = values;
  const peers = listOf(values.peers, Object.keys(PEERS), Object.keys(PEERS));
  const rounds = wholeOf('rounds', values.rounds, smoke ? 1 : 3, 1);
  const sizes = {
    keys: smoke ? 100 : 10_000,
    seconds: secondsOf('seconds', values.seconds, smoke ? 0.1 : 3),
    warmup: secondsOf('warmup', values.warmup, smoke ? 0 : 20),
  };
  const versions = Object.fromEntries(peers.flatMap((peer) => Object.entries(PEERS[peer]!.prepare())));
  const samples: Sample[] = [];
  const results = { bench: 'raft', smoke, ...originOf(versions), samples };
  for (let round = 1; round <= rounds; round++) {
    for (const peer of rotated(peers, round)) {
      const begin = Date.now();
      await inFolder(resolve(values.dir ?? RESULTS), async (folder) => {
        samples.push(...(await measure(peer, sizes, folder, round)));
      });
      save(results);
      const seconds = ((Date.now() - begin) / 1000).toFixed(0);
      console.error(`${peer}, round ${round} of ${rounds}: ${seconds} s, load ${loadavg()[0]!.toFixed(1)}`);
    }
  }
  console.error(save(results));
  print(results, report);
  const shown = Object.entries(versions).map(([name, version]) => `${name} ${version}`);
  console.log(`Versions: ${shown.join(', ')}.`);
}

try {
  if (process.argv.includes('--help')) console.log(USAGE);
  else await main();
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 2;
}
