import { spawnSync } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';

import type { Figures } from '../harness/figures.js';
import type { Group } from '../harness/group.js';
import { driverCommand, ROOT, rotated, runCommand, type Sample } from '../harness/launch.js';
import { TIMEOUT } from '../harness/lockstep.js';
import { count, digits, table } from '../harness/markdown.js';
import { MEMOIRS, peerTitle, SQLITE } from '../harness/peer-titles.js';
import { prepareSqlite } from '../peers/prepare.js';
import { FULL, OPENINGS, REPLAYS, SMOKE, type RestartOrder, type Result, type Sizes } from './cases.js';
import { pathOf, readLines } from './data.js';

/** About Node's default on a large machine, in MiB. */
const HEAP = 4096;
const PEERS = [...MEMOIRS, SQLITE];

export const restart: Group = {
  prepare: prepareSqlite,
  measure: (round, smoke) => measureRestarts(smoke ? SMOKE : FULL, round),
  report(figures) {
    const { rows, events } = figures.sizes as RestartOrder;
    const openings = Object.entries(OPENINGS).map(([part, title]) => [
      title,
      ...PEERS.map((peer) => digits(figures.median('ms', { part, peer }))),
    ]);
    const replays = Object.entries(REPLAYS).map(([part, title]) => [
      title,
      ...PEERS.map((peer) => digits(replayRate(figures, part, peer))),
    ]);
    return [
      table([`ms to open ${count(rows)} rows`, ...PEERS.map(peerTitle)], openings),
      `The kill comes ${digits(figures.median('updates'))} updates after the snapshot.`,
      table([`events per second, of ${count(events)}`, ...PEERS.map(peerTitle)], replays),
    ].join('\n\n');
  },
};

/** Events per second. */
export function replayRate(figures: Figures, part: string, peer: string): number {
  return figures.median('perSecond', { part: peer === SQLITE ? 'scan' : part, peer });
}

/** Measures one round. The first one writes the folders for all. */
function measureRestarts(sizes: Sizes, round: number): readonly Sample[] {
  const ordersOf = (part: string, peers: readonly string[]) =>
    peers.map((peer) => ({ part, ...sizes, heap: HEAP, peer }));
  if (round === 1) for (const order of ordersOf('write', ['memoir', SQLITE])) write(order);
  let updates = 0;
  readLines('updates', () => updates++);

  const openings = Object.keys(OPENINGS).map((part) => ordersOf(part, PEERS));
  const replays = [...ordersOf('scan', [SQLITE]), ...Object.keys(REPLAYS).flatMap((part) => ordersOf(part, MEMOIRS))];
  return [...openings, replays].flatMap((orders) => {
    const results = rotated(orders, round).map((order) => ({ order, ...runOnCopy(order) }));
    checkAnswers(results);
    return results.map(({ order, ms }) => ({
      order,
      round,
      figures:
        order.part in OPENINGS
          ? { ms, ...(order.part === 'killed' && { updates }) }
          : { perSecond: (1000 * order.events) / ms },
    }));
  });
}

/** Throws unless all peers give the answer of SQLite. */
export function checkAnswers(results: readonly (Result & { readonly order: RestartOrder })[]): void {
  const expected = results.find(({ order }) => order.peer === SQLITE)!.answer.join();
  for (const { order, answer } of results) {
    if (answer.join() !== expected)
      throw new Error(`${order.part}: ${order.peer} answers ${answer.join()}, but SQLite answers ${expected}`);
  }
}

function write(order: RestartOrder): void {
  const { program, args } = driverCommand('restart', order);
  const { status, signal } = spawnSync(program, args, { cwd: ROOT, stdio: ['ignore', 2, 2], timeout: TIMEOUT });
  if (signal !== 'SIGKILL') throw new Error(`the writer of ${order.peer} exited with ${status ?? signal}`);
}

/** Opening recovers a folder, and a build saves its result, so each process gets a new copy. */
function runOnCopy(order: RestartOrder): Result {
  const { part, peer } = order;
  const folder = `${peer === SQLITE ? 'sqlite' : 'memoir'}-${part in OPENINGS ? part : 'events'}`;
  cpSync(pathOf(folder), pathOf('copy'), { recursive: true });
  const result = runCommand(driverCommand('restart', order), TIMEOUT) as Result;
  rmSync(pathOf('copy'), { recursive: true, force: true });
  console.error(`${part}, ${peer}: ${result.ms.toFixed(0)} ms`);
  return result;
}
