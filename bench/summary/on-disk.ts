import { useThreads } from '../durable/folder.js';
import { isInstalled, prepare } from '../durable/prepare.js';
import { driverCommand, launch, ROOT, rotated, type Sample } from '../harness/launch.js';
import { runInLockstep } from '../harness/lockstep.js';
import { count, digits, shownRatio, shownRounds, table } from '../harness/markdown.js';
import type { Measured } from '../harness/measure.js';
import { ratioOf } from '../peers/statistics.js';
import { inTurn, type Group } from './group.js';
import { MEMOIRS, peerTitle } from './peer-titles.js';
import type { Sizes } from './sizes.js';

const SQLITE = 'better-sqlite3';
const STORES = [SQLITE, 'lmdb', 'classic-level'];

/** The stores to run: a smoke run installs none. */
export function available(stores: readonly string[], { smoke }: Sizes): readonly string[] {
  return smoke ? stores.filter(isInstalled) : stores;
}

async function measureCommits(peers: readonly string[], writers: number, seconds: number, round: number) {
  const rows = Math.ceil(seconds * 100_000); // more than memoir commits in this time
  const base = { part: 'commits', fsync: 'always', writers, seconds, rows, suffix: 0, heap: 2048, lockstep: true };
  const orders = rotated(peers, round).map((peer) => ({ ...base, peer }));
  const commands = orders.map((order) => driverCommand('durable', order));
  useThreads(writers);
  try {
    const results = (await runInLockstep(commands, ROOT)) as readonly Measured[];
    return results.map((result, i): Sample => ({ ...result, order: orders[i]!, round }));
  } finally {
    useThreads(1);
  }
}

export const commits: Group = {
  prepare: (sizes) => prepare(available(STORES, sizes)),
  async measure(sizes, round) {
    const peers = [...MEMOIRS, ...available(STORES, sizes)];
    return [
      ...(await measureCommits([...peers, 'memoir-sync'], 1, sizes.seconds, round)),
      ...(await measureCommits(peers, 64, sizes.seconds, round)),
    ];
  },
  report(figures) {
    const find = (peer: string, writers: number) => figures.find('commits', { peer, writers });
    const peers = [...MEMOIRS, 'memoir-sync', ...STORES].filter((peer) => find(peer, 1) !== undefined);
    const rows = [1, 64].map((writers) => [
      String(writers),
      ...peers.map((peer) => {
        const order = find(peer, writers);
        return order === undefined ? '' : digits(1e9 / figures.median(order, 'ns')!);
      }),
    ]);
    return [
      `**Synced transactions per second**; ${shownRounds(figures.rounds(find('memoir', 1)!))}:`,
      table(['in flight', ...peers.map(peerTitle)], rows),
    ].join('\n\n');
  },
};

export const opening: Group = {
  prepare: (sizes) => prepare(available([SQLITE], sizes)),
  measure(sizes, round) {
    const [rows, sqlite] = [sizes.many, available([SQLITE], sizes)];
    const base = { rows, heap: Math.max(2048, Math.ceil(rows / 100)) };
    if (round === 1) for (const peer of ['memoir', ...sqlite]) launch('summary', { ...base, part: 'fill', peer });
    const orders = [...MEMOIRS, ...sqlite].map((peer) => ({ ...base, part: 'open', peer }));
    const samples = inTurn('summary', orders, round);
    const contents = samples.map(({ figures }) => `${figures['count']} rows with the sum ${figures['sum']}`);
    if (new Set(contents).size > 1) throw new Error(`the stores have different rows: ${contents.join(', ')}`);
    return samples;
  },
  report(figures) {
    const orders = [...MEMOIRS, SQLITE].flatMap((peer) => figures.find('open', { peer }) ?? []);
    const first = orders[0]!;
    const ratios = orders.map((order) => ratioOf(figures.byRound(first, 'ms'), figures.byRound(order, 'ms')));
    const rows = [
      ['seconds', ...orders.map((order) => digits(figures.median(order, 'ms')! / 1000))],
      ['relative to production', ...ratios.map(shownRatio)],
    ];
    return [
      `**Opening a folder** with ${count(first.rows)} rows and two secondary indexes; ` +
        `${shownRounds(figures.rounds(first))}:`,
      table(['', ...orders.map(({ peer }) => peerTitle(String(peer)))], rows),
    ].join('\n\n');
  },
};
