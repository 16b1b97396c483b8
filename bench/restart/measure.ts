import { spawnSync } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';

import { driverCommand, ROOT, rotated, runCommand, type Sample } from '../harness/launch.js';
import { TIMEOUT } from '../harness/lockstep.js';
import { MEMOIRS } from '../summary/peer-titles.js';
import { OPENINGS, PLAIN, REPLAYS, SQLITE, type RestartOrder, type Result, type Sizes } from './cases.js';
import { pathOf, readLines } from './data.js';

/** About Node's default on a large machine, in MiB. */
const HEAP = 4096;

/**
 * Measures one round. The first one writes the folders for all. Call it within `inFolder`.
 * @param stores the other stores: SQLite, or none
 */
export function measureRestarts(stores: readonly string[], sizes: Sizes, round: number): readonly Sample[] {
  const ordersOf = (part: string, peers: readonly string[]) =>
    peers.map((peer) => ({ part, ...sizes, heap: HEAP, peer }));
  if (round === 1) for (const order of ordersOf('write', ['memoir', ...stores])) write(order);
  let updates = 0;
  readLines('updates', () => updates++);

  const others = [PLAIN, ...stores];
  const openings = Object.keys(OPENINGS).map((part) => ordersOf(part, [...others, ...MEMOIRS]));
  const replays = [...ordersOf('scan', others), ...Object.keys(REPLAYS).flatMap((part) => ordersOf(part, MEMOIRS))];
  return [...openings, replays].flatMap((orders) => {
    const results = rotated(orders, round).map((order) => ({ order, ...runOnCopy(order) }));
    checkAnswers(results);
    return results.map(({ order, ms }) => ({
      order,
      round,
      figures: { ms, ...(order.part === 'killed' && { updates }) },
    }));
  });
}

/** Throws unless all peers give the answer of the JSON lines. */
export function checkAnswers(results: readonly (Result & { readonly order: RestartOrder })[]): void {
  const expected = results.find(({ order }) => order.peer === PLAIN)!.answer.join();
  for (const { order, answer } of results) {
    if (answer.join() !== expected)
      throw new Error(`${order.part}: ${order.peer} answers ${answer.join()}, but the JSON lines give ${expected}`);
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
  if (peer !== PLAIN) cpSync(pathOf(folder), pathOf('copy'), { recursive: true });
  const result = runCommand(driverCommand('restart', order), TIMEOUT) as Result;
  rmSync(pathOf('copy'), { recursive: true, force: true });
  console.error(`${part}, ${peer}: ${result.ms.toFixed(0)} ms`);
  return result;
}
