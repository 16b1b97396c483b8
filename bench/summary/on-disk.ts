import { useThreads } from '../durable/folder.js';
import { available, prepare } from '../durable/prepare.js';
import { driverCommand, ROOT, rotated, type Sample } from '../harness/launch.js';
import { runInLockstep } from '../harness/lockstep.js';
import { digits, shownRounds, table } from '../harness/markdown.js';
import type { Measured } from '../harness/measure.js';
import { FULL, SMOKE, SQLITE } from '../restart/cases.js';
import { measureRestarts } from '../restart/measure.js';
import { report as restartReport } from '../restart/report.js';
import { measureLossWindow, report as backupReport } from '../s3/loss-window.js';
import type { Group } from './group.js';
import { MEMOIRS, peerTitle } from './peer-titles.js';

const STORES = [SQLITE, 'lmdb', 'classic-level'];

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

export const restart: Group = {
  prepare: (sizes) => prepare(available([SQLITE], sizes)),
  measure: (sizes, round) => measureRestarts(available([SQLITE], sizes), sizes.smoke ? SMOKE : FULL, round),
  report: restartReport,
};

export const backup: Group = {
  async measure({ few, smoke }, round) {
    const seconds = smoke ? 3 : 7;
    return [await measureLossWindow(few, seconds, round)];
  },
  report: backupReport,
};
