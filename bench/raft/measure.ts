import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';

import { FOLDER } from '../durable/places.js';
import { rotated, type Sample } from '../harness/launch.js';
import { HEAP, PEERS } from './peers.js';
import { Processes } from './processes.js';
import { CASES, measureCases, type Sizes } from './workload.js';

/** Builds the programs of the clusters, and returns their versions. */
export function prepareClusters(peers: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(peers.flatMap((peer) => Object.entries(PEERS[peer]!.prepare())));
}

/** Measures one round, one cluster after the other. Call it within `inFolder`. */
export async function measureClusters(peers: readonly string[], sizes: Sizes, round: number): Promise<Sample[]> {
  const samples: Sample[] = [];
  for (const peer of rotated(peers, round)) {
    const begin = Date.now();
    samples.push(...(await measure(peer, sizes, round)));
    const seconds = ((Date.now() - begin) / 1000).toFixed(0);
    console.error(`${peer}, round ${round}: ${seconds} s, load ${loadavg()[0]!.toFixed(1)}`);
  }
  return samples;
}

/** Starts a cluster, measures all cases, and stops it. */
async function measure(peer: string, sizes: Sizes, round: number): Promise<readonly Sample[]> {
  const dir = mkdtempSync(join(process.env[FOLDER]!, 'cluster-'));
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
    rmSync(dir, { recursive: true });
  }
}
