import { mkdtempSync, rmSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';

import { FOLDER } from '../durable/places.js';
import { rotated, type Sample } from '../harness/launch.js';
import type { Measured } from '../harness/measure.js';
import { measureFailovers } from './failover.js';
import type { FailoverMember } from './member.js';
import { HEAP, PEERS } from './peers.js';
import { Processes } from './processes.js';
import { measureStability } from './stability.js';
import { CASES, measureCases, type Sizes } from './workload.js';

/** A result of a part, with the options that tell it from the part's other results. */
type Result = Measured & { readonly options?: object };

export const PARTS: Readonly<Record<string, (members: readonly FailoverMember[], sizes: Sizes) => Promise<Result[]>>> =
  {
    async calls(members, sizes) {
      const { seconds, warmup } = sizes;
      const timings = await measureCases(members, sizes);
      return CASES.map((one, i) => ({ options: { seconds, warmup, ...one }, figures: { ...timings[i]! } }));
    },
    failover: async (members, { trials }) => [{ figures: {}, series: { ms: await measureFailovers(members, trials) } }],
    stability: async (members, sizes) => [{ figures: await measureStability(members, sizes) }],
  };

export const DEFAULT_PARTS: readonly string[] = ['calls', 'failover'];

/** Builds the programs of the clusters, and returns their versions. */
export function prepareClusters(peers: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(peers.flatMap((peer) => Object.entries(PEERS[peer]!.prepare())));
}

/** Measures one round, one cluster after the other. Call it within `inFolder`. */
export async function measureClusters(
  peers: readonly string[],
  sizes: Sizes,
  round: number,
  parts = DEFAULT_PARTS,
): Promise<Sample[]> {
  const samples: Sample[] = [];
  for (const part of parts) {
    for (const peer of rotated(peers, round)) {
      if (part === 'stability' && peer !== 'memoir') continue;
      const begin = Date.now();
      samples.push(...(await measure(part, peer, sizes, round)));
      const seconds = ((Date.now() - begin) / 1000).toFixed(0);
      console.error(`${part}, ${peer}, round ${round}: ${seconds} s, load ${loadavg()[0]!.toFixed(1)}`);
    }
  }
  return samples;
}

/** Starts a cluster, measures a part, and stops it. */
async function measure(part: string, peer: string, sizes: Sizes, round: number): Promise<readonly Sample[]> {
  const dir = mkdtempSync(join(process.env[FOLDER]!, 'cluster-'));
  const processes = new Processes();
  try {
    const results = await PARTS[part]!(await PEERS[peer]!.start(processes, dir), sizes);
    const order = { part, rows: sizes.keys, heap: HEAP, peer };
    return results.map(({ options, ...measured }) => ({ order: { ...order, ...options }, round, ...measured }));
  } catch (error) {
    console.error(`${processes.logs()}\n${peer}, round ${round} failed`);
    throw error;
  } finally {
    await processes.stop();
    rmSync(dir, { recursive: true });
  }
}
