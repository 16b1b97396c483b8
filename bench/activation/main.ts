import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { inFolder } from '../durable/folder.js';
import { driverCommand, RESULTS } from '../harness/launch.js';
import { table } from '../harness/markdown.js';
import { wholeOf } from '../peers/options.js';
import { freeAddresses, HEAP, PEERS, RAFTD } from '../raft/peers.js';
import type { NodeOrder } from './driver.js';

const USAGE = `npm run bench -- activation [options]
  --rows 300000   rows in the state of three nodes on Raft
  --rounds 3      activations of each kind
  --smoke         small sizes: only checks that everything runs`;

/** Starts all nodes with a release, and returns what the first one measures. */
async function deploy(order: Omit<NodeOrder, 'id' | 'binary'>): Promise<number> {
  const nodes = Object.keys(order.bootstrap).map((id) => {
    const own = { ...order, part: 'node', heap: HEAP, id, dir: join(order.dir, id), binary: RAFTD };
    const { program, args } = driverCommand('activation', own);
    return spawn(program, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  });
  const exits = nodes.map((node) => once(node, 'exit'));
  const measure = async (): Promise<number> => {
    await Promise.all(nodes.map((node) => once(node, 'message')));
    nodes[0]!.send('start');
    return (await once(nodes[0]!, 'message'))[0] as number;
  };
  const result = await Promise.race([measure(), ...exits]);
  for (const node of nodes) if (node.connected) node.disconnect();
  await Promise.all(exits);
  if (typeof result !== 'number') throw new Error('a node has ended early');
  return result;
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
  await inFolder(RESULTS, async (dir) => {
    const cluster = { dir, rows, bootstrap: await freeAddresses() };
    let release = 0;
    const next = async (sharesTables: boolean) =>
      (await deploy({ ...cluster, release: ++release, sharesTables })).toFixed(0);
    await next(true);
    const lines: string[][] = [];
    for (let round = 1; round <= rounds; round++) lines.push([String(round), await next(true), await next(false)]);
    console.log(table(['round', 'longest write in place, ms', 'with a conversion, ms'], lines));
  });
}
