import { runCommand } from '../harness/launch.js';
import type { Command } from '../harness/lockstep.js';
import type { Order } from './driver.js';
import { DRIVER, GO_HARNESS } from './places.js';
import { isGo } from './prepare.js';
import type { Measured } from './workload.js';

/** The heap limit of a Node process. Slow peers need most of it for garbage. */
export function heapFlag(rows: number): string {
  return `--max-old-space-size=${Math.max(4096, Math.ceil(rows / 100))}`;
}

/** Timeout of a run, in ms. */
const TIMEOUT = 30 * 60_000;

/** The command that runs a peer once. */
export function peerCommand(order: Order): Command {
  const { peer, rows, cap, data, only, memory, lockstep = false } = order;
  const options = { std: peer === 'go-memdb-std', rows, cap, data, only: only.join(','), memory, lockstep };
  const [program, args] = isGo(peer)
    ? [GO_HARNESS, Object.entries(options).map(([name, value]) => `-${name}=${value}`)]
    : [process.execPath, ['--expose-gc', heapFlag(rows), DRIVER, JSON.stringify(order)]];
  return { name: peer, program, args };
}

/** Runs a peer once, in a new process. */
export function measure(order: Order): Measured {
  return runCommand(peerCommand(order), TIMEOUT) as Measured;
}
