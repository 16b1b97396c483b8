import { spawnSync } from 'node:child_process';
import { closeSync, cpSync, fsyncSync, openSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import type { Figures } from '../harness/figures.js';
import type { Group } from '../harness/group.js';
import { driverCommand, ROOT, rotated, runCommand, type Sample } from '../harness/launch.js';
import { TIMEOUT } from '../harness/lockstep.js';
import { count, digits, table } from '../harness/markdown.js';
import { EMMETT, MEMOIR, peerTitle, REPLAY_PEERS, SQLITE } from '../harness/peer-titles.js';
import { prepareReplayPeers } from '../peers/prepare.js';
import { FULL, JSON_LINES, OPENINGS, REPLAYS, SMOKE, type RestartOrder, type Result, type Sizes } from './cases.js';
import { pathOf, readLines } from './data.js';

/** About Node's default on a large machine, in MiB. */
const HEAP = 4096;
const PEERS = [MEMOIR, SQLITE];
const REPLAYERS = [MEMOIR, ...REPLAY_PEERS];

type OrderResult = Result & { readonly order: RestartOrder };

export const restart: Group = {
  prepare: prepareReplayPeers,
  measure: (round, smoke) => measureRestarts(smoke ? SMOKE : FULL, round),
  report(figures) {
    const { rows, events } = figures.sizes as RestartOrder;
    const openings = Object.entries(OPENINGS).map(([part, title]) => [
      title,
      ...PEERS.map((peer) => digits(figures.median('ms', { part, peer }))),
    ]);
    const replays = Object.entries(REPLAYS).map(([part, title]) => [
      title,
      ...REPLAYERS.map((peer) => digits(replayRate(figures, part, peer))),
    ]);
    return [
      table([`ms to open ${count(rows)} rows`, ...PEERS.map(peerTitle)], openings),
      ratioTable(figures),
      `The kill comes ${digits(figures.median('updates'))} updates after the snapshot.`,
      table([`events per second, of ${count(events)}`, ...REPLAYERS.map(peerTitle)], replays),
    ].join('\n\n');
  },
};

/** Events per second. */
function replayRate(figures: Figures, part: string, peer: string): number {
  return figures.median('perSecond', { part: peer === MEMOIR ? part : 'scan', peer });
}

/** Compares the opening of memoir with JSON lines. */
function ratioTable(figures: Figures): string {
  const rows = Object.entries(OPENINGS).map(([part, title]) => {
    const own = figures.median('ms', { part, peer: MEMOIR });
    const baseline = figures.median('ms', { part, peer: JSON_LINES });
    const stall = figures.median('stallMs', { part, peer: MEMOIR });
    return [title, digits(own), digits(baseline), (own / baseline).toFixed(2), digits(stall)];
  });
  return table(['ms until every index answers', MEMOIR, 'JSON lines', 'ratio', 'longest first read'], rows);
}

/** Measures one round. The first one writes the folders for all. */
function measureRestarts(sizes: Sizes, round: number): readonly Sample[] {
  if (round === 1) for (const peer of ['memoir', SQLITE, EMMETT]) write(sizes, peer);
  const openings = measureOpenings(sizes, round);
  const orders = [
    ...REPLAY_PEERS.map((peer) => orderOf('scan', sizes, peer)),
    ...Object.keys(REPLAYS).map((part) => orderOf(part, sizes, MEMOIR)),
  ];
  const replays = runAll(orders, round).map(({ order, ms }) => {
    return { order, round, figures: { perSecond: (1000 * order.events) / ms } };
  });
  return [...openings, ...replays];
}

function measureOpenings(sizes: Sizes, round: number): readonly Sample[] {
  let updates = 0;
  readLines('updates', () => updates++);
  return Object.keys(OPENINGS).flatMap((part) => {
    const orders = [...PEERS, JSON_LINES].map((peer) => orderOf(part, sizes, peer));
    return runAll(orders, round).map(({ order, ms, stallMs }) => ({
      order,
      round,
      figures: { ms, ...(stallMs !== undefined && { stallMs }), ...(part === 'killed' && { updates }) },
    }));
  });
}

function orderOf(part: string, sizes: Sizes, peer: string): RestartOrder {
  return { part, ...sizes, heap: HEAP, peer };
}

function runAll(orders: readonly RestartOrder[], round: number): readonly OrderResult[] {
  const results = rotated(orders, round).map((order) => ({ order, ...run(order) }));
  checkAnswers(results);
  return results;
}

/** Throws unless all peers give the answer of SQLite. */
export function checkAnswers(results: readonly OrderResult[]): void {
  const expected = results.find(({ order }) => order.peer === SQLITE)!.answer.join();
  for (const { order, answer } of results) {
    if (answer.join() === expected) continue;
    throw new Error(`${order.part}: ${order.peer} answers ${answer.join()}, but SQLite answers ${expected}`);
  }
}

/** Writes the folders of a peer. */
function write(sizes: Sizes, peer: string): void {
  const { program, args } = driverCommand('restart', orderOf('write', sizes, peer));
  const { status, signal } = spawnSync(program, args, { cwd: ROOT, stdio: ['ignore', 2, 2], timeout: TIMEOUT });
  if (signal !== 'SIGKILL') throw new Error(`the writer of ${peer} exited with ${status ?? signal}`);
}

/** Opening recovers a folder, and a build saves its result, so each process with a store gets a new copy. */
function run(order: RestartOrder): Result {
  const { part, peer } = order;
  const folder = `${writerOf(peer)}-${part in OPENINGS ? part : 'events'}`;
  if (peer !== JSON_LINES) copyAndSync(pathOf(folder), pathOf('copy'));
  const result = runCommand(driverCommand('restart', order), TIMEOUT) as Result;
  rmSync(pathOf('copy'), { recursive: true, force: true });
  console.error(`${part}, ${peer}: ${result.ms.toFixed(0)} ms`);
  return result;
}

/** The prefix of a peer's folders. */
function writerOf(peer: string): string {
  if (peer === MEMOIR) return 'memoir';
  return peer === EMMETT ? 'emmett' : 'sqlite';
}

/** Without the sync, a store that syncs a file as it opens would wait for all of its copied bytes. */
function copyAndSync(from: string, to: string): void {
  cpSync(from, to, { recursive: true });
  for (const entry of readdirSync(to, { withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const file = openSync(join(to, entry.name), 'r+');
    fsyncSync(file);
    closeSync(file);
  }
}
