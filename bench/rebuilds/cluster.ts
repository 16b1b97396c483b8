import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';

import { freshFolder } from '../durable/folder.js';
import { ROOT } from '../harness/launch.js';
import { freeAddresses, RAFTD } from '../raft/peers.js';
import type { NodeFigures, NodeOrder } from './node.js';

/** How often each node waits for the others. It sends its figures the last time. */
const BARRIERS = 3;

/** Measures a rebuild on three nodes. */
export async function runNodes(rows: number): Promise<readonly NodeFigures[]> {
  const bootstrap = await freeAddresses();
  const children = Object.keys(bootstrap).map((id) => {
    const order: NodeOrder = { id, dir: freshFolder(), binary: RAFTD, bootstrap, rows };
    return fork(join(ROOT, 'bench/dist/bench/rebuilds/node.js'), [JSON.stringify(order)], { execArgv: [] });
  });
  const exits = children.map((child) => once(child, 'exit').then(() => undefined));
  try {
    for (let barrier = 1; ; barrier++) {
      const messages = await Promise.race([Promise.all(children.map((child) => once(child, 'message'))), ...exits]);
      if (messages === undefined) throw new Error('a node has failed');
      for (const child of children) child.send({});
      if (barrier < BARRIERS) continue;
      await Promise.all(exits);
      return messages.map(([figures]) => figures as NodeFigures);
    }
  } finally {
    for (const child of children) child.kill('SIGKILL');
    await Promise.all(exits);
  }
}
