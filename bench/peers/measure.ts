import { ROOT, runCommand } from '../harness/launch.js';
import { runInLockstep, type Command } from '../harness/lockstep.js';
import { MEMDB } from '../harness/peer-titles.js';
import type { Order } from './driver.js';
import { DRIVER, GO_HARNESS } from './places.js';
import type { Measured } from './workload.js';

/** The heap limit of a Node process. Slow peers need most of it for garbage. */
function heapFlag(rows: number): string {
  return `--max-old-space-size=${Math.max(4096, Math.ceil(rows / 100))}`;
}

/** Timeout of a run, in ms. */
const TIMEOUT = 30 * 60_000;

/** The command that runs a peer once. */
function peerCommand(order: Order): Command {
  const { peer, rows, cap, data, only, memory, lockstep = false } = order;
  const options = { rows, cap, data, only: only.join(','), memory, lockstep };
  const [program, args] =
    peer === MEMDB
      ? [GO_HARNESS, Object.entries(options).map(([name, value]) => `-${name}=${value}`)]
      : [process.execPath, ['--expose-gc', heapFlag(rows), DRIVER, JSON.stringify(order)]];
  return { name: peer, program, args };
}

/** Runs each peer once, in a new process: one after the other, or in lockstep if their orders say so. */
export async function measureRound(orders: readonly Order[]): Promise<readonly Measured[]> {
  const commands = orders.map(peerCommand);
  const inLockstep = orders.some(({ lockstep }) => lockstep);
  const results = inLockstep ? await runInLockstep(commands, ROOT) : commands.map((one) => runCommand(one, TIMEOUT));
  return (results as readonly Measured[]).map((result, i) => (orders[i]!.memory ? result : { ...result, bytes: {} }));
}
