import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { inFolder } from '../durable/folder.js';
import { driverCommand, RESULTS } from '../harness/launch.js';
import { table } from '../harness/markdown.js';
import { wholeOf } from '../peers/options.js';
import { freeAddresses, HEAP, PEERS, RAFTD } from '../raft/peers.js';
import type { Change, Measured, NodeOrder } from './driver.js';

const USAGE = `npm run bench -- activation [options]
  --rows 300000   rows in the state of three nodes on Raft
  --rounds 3      activations of each kind
  --smoke         small sizes: only checks that everything runs`;

const CHANGES: readonly Change[] = ['commands', 'new field', 'migrate step', 'new index'];

/** Starts all nodes with a release, and returns the longest writes on the leader and on the followers. */
async function deploy(order: Omit<NodeOrder, 'id' | 'binary'>): Promise<readonly string[]> {
  const nodes = Object.keys(order.bootstrap).map((id) => {
    const own = { ...order, part: 'node', heap: HEAP, id, dir: join(order.dir, id), binary: RAFTD };
    const { program, args } = driverCommand('activation', own);
    return spawn(program, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  });
  const exits = nodes.map((node) => once(node, 'exit'));
  const measure = async (): Promise<readonly Measured[]> => {
    await Promise.all(nodes.map((node) => once(node, 'message')));
    for (const node of nodes) node.send('start');
    return Promise.all(nodes.map(async (node) => (await once(node, 'message'))[0] as Measured));
  };
  const result = await Promise.race([measure(), Promise.race(exits).then(() => undefined)]);
  for (const node of nodes) if (node.connected) node.disconnect();
  await Promise.all(exits);
  if (result === undefined) throw new Error('a node has ended early');
  const roles = [result.filter(({ isLeader }) => isLeader), result.filter(({ isLeader }) => !isLeader)];
  return roles.map((role) => Math.max(...role.map(({ longestMs }) => longestMs)).toFixed(0));
}

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({ options: { rows: text, rounds: text, smoke: flag, help: flag } });
if (values.help) {
  console.log(USAGE);
} else {
  const rows = wholeOf('rows', values.rows, values.smoke ? 1000 : 300_000, 1);
  const rounds = wholeOf('rounds', values.rounds, values.smoke ? 1 : 3, 1);
  PEERS['memoir']!.prepare();
  const lines: string[][] = [];
  for (let round = 1; round <= rounds; round++) {
    await inFolder(RESULTS, async (dir) => {
      const cluster = { dir, rows, bootstrap: await freeAddresses() };
      await deploy({ ...cluster, changes: [] });
      for (const [i, change] of CHANGES.entries())
        lines.push([change, String(round), ...(await deploy({ ...cluster, changes: CHANGES.slice(0, i + 1) }))]);
    });
  }
  console.log(table(['change', 'round', 'longest write on the leader, ms', 'on a follower, ms'], lines));
}
