import type { Group } from '../harness/group.js';
import { driverCommand, ROOT, rotated, type Sample } from '../harness/launch.js';
import { runInLockstep } from '../harness/lockstep.js';
import { digits, shownRatio, table } from '../harness/markdown.js';
import type { Measured } from '../harness/measure.js';
import { MEMOIR, peerTitle, SQLITE } from '../harness/peer-titles.js';
import { prepareSqlite } from '../peers/prepare.js';

const PEERS = [MEMOIR, SQLITE];
const WRITERS = [1, 64];

export const commits: Group = {
  prepare: prepareSqlite,
  async measure(round, smoke) {
    const seconds = smoke ? 0.05 : 1.5;
    const rows = seconds * 100_000; // more than a peer commits in this time
    const samples: Sample[] = [];
    for (const writers of WRITERS) {
      const orders = rotated(PEERS, round).map((peer) => ({
        part: 'commits',
        rows,
        heap: 2048,
        peer,
        writers,
        seconds,
      }));
      const commands = orders.map((order) => driverCommand('durable', order));
      const results = (await runInLockstep(commands, ROOT)) as readonly Measured[];
      samples.push(...results.map((result, i) => ({ order: orders[i]!, round, ...result })));
    }
    return samples;
  },
  report(figures) {
    const rates = (peer: string, writers: number) => figures.values('perSecond', { peer, writers });
    const rows = WRITERS.map((writers) => [
      `${writers} in flight`,
      ...PEERS.map((peer) => digits(figures.median('perSecond', { peer, writers }))),
      shownRatio(rates('memoir', writers), rates(SQLITE, writers)),
    ]);
    return table(['synced inserts per second', ...PEERS.map(peerTitle), '× SQLite'], rows);
  },
};
