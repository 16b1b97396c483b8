import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { parseArgs } from 'node:util';

import { inFolder } from '../durable/folder.js';
import { build, driverCommand, RESULTS } from '../harness/launch.js';
import { listOf, wholeOf } from '../peers/options.js';
import { freeAddresses, PEERS, RAFTD } from '../raft/peers.js';
import type { SoakOrder, SoakResult } from './driver.js';

const USAGE = `npm run bench -- soak [options]
  --kinds memory,folder,raft
  --heap 256            --max-old-space-size; the state takes half of it
  --rounds 15           rounds in each of the ten periods
  --dir bench/results   the disk; a temporary folder of some GB is created there
  --smoke               a heap of 160 MiB, and two rounds in each period`;

const KINDS = ['memory', 'folder', 'raft'];

/** How much more the last three periods may take than the first three. */
const GROWTH_MAX = 1.5;

async function ordersFor(order: SoakOrder): Promise<readonly SoakOrder[]> {
  if (order.kind !== 'raft') return [order];
  PEERS['memoir']!.prepare();
  const bootstrap = await freeAddresses();
  return Object.keys(bootstrap).map((id, i) => ({
    ...order,
    dir: join(order.dir, id),
    raft: { id, binary: RAFTD, bootstrap },
    isWriter: i === 0,
  }));
}

/** @throws (rejects) if a process ends before it has printed its result */
async function runAll(orders: readonly SoakOrder[]): Promise<readonly SoakResult[]> {
  const children = orders.map((order) => {
    const { program, args } = driverCommand('soak', { part: 'soak', rows: 0, ...order });
    return spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  });
  const exits = children.map((child) => once(child, 'exit'));
  const lines = Promise.all(children.map((child) => once(createInterface({ input: child.stdout }), 'line')));
  const printed = await Promise.race([lines, Promise.race(exits).then(() => undefined)]);
  for (const child of children) void (printed === undefined ? child.kill('SIGKILL') : child.stdin.end());
  await Promise.all(exits);
  if (printed === undefined) throw new Error(`a process has died: ${orders[0]!.kind}`);
  return printed.map(([line]) => JSON.parse(line as string) as SoakResult);
}

/** Prints a row of the table. Fails the run if the memory has kept growing. */
function report(name: string, { periods, reads, warnings }: SoakResult): void {
  const figures = (['heap', 'rss'] as const).map((figure) => {
    const all = periods.map((period) => period[figure]);
    const isLevel = Math.min(...all.slice(-3)) <= GROWTH_MAX * Math.max(...all.slice(0, 3));
    if (!isLevel) process.exitCode = 1;
    return `${all[0]}, ${all.at(-1)}, ${Math.max(...all)}${isLevel ? '' : ' GROWS'}`;
  });
  console.log(`| ${name} | ${figures.join(' | ')} | ${reads.answered}, ${reads.refused} | ${warnings.join(', ')} |`);
}

async function main(): Promise<void> {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({
    options: { kinds: text, heap: text, rounds: text, dir: text, smoke: { type: 'boolean' } },
  });
  const heap = wholeOf('heap', values.heap, values.smoke === true ? 160 : 256, 128);
  const rounds = wholeOf('rounds', values.rounds, values.smoke === true ? 2 : 15, 1);
  build();
  console.log('| | heap in MiB: at n, at 10 n, highest | RSS | reads of the past: answered, refused | warnings |');
  console.log('| --- | --- | --- | --- | --- |');
  for (const kind of listOf(values.kinds, KINDS, KINDS) as readonly SoakOrder['kind'][]) {
    await inFolder(resolve(values.dir ?? RESULTS), async (dir) => {
      const orders = await ordersFor({ kind, dir, heap, rounds, isWriter: true });
      const results = await runAll(orders);
      for (const [i, { raft }] of orders.entries()) report(raft ? `node ${raft.id}` : kind, results[i]!);
    });
  }
}

if (process.argv.includes('--help')) console.log(USAGE);
else await main();
