import type { Figures } from '../harness/figures.js';
import { count, digits, table } from '../harness/markdown.js';
import type { Workload } from '../peers/workload.js';
import { speedup } from './in-memory.js';
import { MEMOIRS } from './peer-titles.js';

const rough = (value: number): string => digits(Number(value.toPrecision(2)));

/** The table of the README. */
export function headline(memdb: Figures, commits: Figures, opening: Figures): string {
  const faster = (title: string, workloads: readonly Workload[]) => [
    `${title}, compared with go-memdb`,
    ...MEMOIRS.map((peer) => {
      const ratios = workloads.map((name) => speedup(memdb, peer, name).ratio);
      return `${[...new Set([Math.min(...ratios), Math.max(...ratios)].map(rough))].join(' to ')} times as fast`;
    }),
  ];
  const rate = (peer: string) => 1e9 / commits.median(commits.find('commits', { peer, writers: 64 })!, 'ns')!;
  const seconds = (peer: string) => opening.median(opening.find('open', { peer })!, 'ms')! / 1000;
  const rows = [
    faster(`load ${count(memdb.find('peers')!.rows)} rows`, ['W1']),
    faster('insert, update or delete one of them', ['W2', 'W4a', 'W10a']),
    faster('get, find and scan', ['W5hit', 'W5miss', 'W6', 'W7', 'W8', 'W9s']),
    ['transactions synced to disk, 64 in flight', ...MEMOIRS.map((peer) => `${rough(rate(peer))} per second`)],
    [
      `open a folder with ${count(opening.find('open')!.rows)} rows`,
      ...MEMOIRS.map((peer) => `${rough(seconds(peer))} s`),
    ],
  ];
  return table(['what', "`mode: 'production'`", 'default mode'], rows);
}
