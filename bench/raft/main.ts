import { resolve } from 'node:path';
import { parseArgs } from 'node:util';

import { inFolder } from '../durable/folder.js';
import { print } from '../harness/figures.js';
import { originOf, RESULTS, save, type Sample } from '../harness/launch.js';
import { listOf, wholeOf } from '../peers/options.js';
import { DEFAULT_PARTS, measureClusters, PARTS, prepareClusters } from './measure.js';
import { PEERS } from './peers.js';
import { report } from './report.js';
import { FULL, SMOKE } from './workload.js';

const USAGE = `npm run bench -- raft [options]
  --peers memoir,etcd   the clusters; the variable ETCD names another etcd than the pinned one
  --only calls,failover the parts; stability, which counts memoir's elections under load, runs only if named
  --rounds 1            rounds; each starts new clusters, one after the other
  --seconds 2           duration of each of the eight measurements
  --warmup 2            the longest warm-up of each, in seconds
  --trials 3            failovers in each round
  --minutes 10          duration of the part stability
  --dir bench/results   the disk to measure; a temporary folder is created there
  --smoke               a short run that only checks that everything works`;

function durationOf(name: string, given: string | undefined, otherwise: number): number {
  const value = given === undefined ? otherwise : Number(given);
  if (!Number.isFinite(value) || value < 0) throw new Error(`--${name} must be a number from 0`);
  return value;
}

async function main(): Promise<void> {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  const { values } = parseArgs({
    options: {
      peers: text,
      only: text,
      rounds: text,
      seconds: text,
      warmup: text,
      trials: text,
      minutes: text,
      dir: text,
      smoke: flag,
    },
  });
  const { smoke } = values;
  const parts = listOf(values.only, DEFAULT_PARTS, Object.keys(PARTS));
  const peers = listOf(values.peers, values.only === 'stability' ? ['memoir'] : Object.keys(PEERS), Object.keys(PEERS));
  const rounds = wholeOf('rounds', values.rounds, 1, 1);
  const defaults = smoke ? SMOKE : FULL;
  const sizes = {
    keys: defaults.keys,
    seconds: durationOf('seconds', values.seconds, defaults.seconds),
    warmup: durationOf('warmup', values.warmup, defaults.warmup),
    trials: wholeOf('trials', values.trials, defaults.trials, 1),
    minutes: durationOf('minutes', values.minutes, defaults.minutes),
  };
  const versions = prepareClusters(peers);
  const samples: Sample[] = [];
  const results = { bench: 'raft', smoke, ...originOf(versions), samples };
  await inFolder(resolve(values.dir ?? RESULTS), async () => {
    for (let round = 1; round <= rounds; round++) {
      samples.push(...(await measureClusters(peers, sizes, round, parts)));
      save(results);
    }
  });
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
