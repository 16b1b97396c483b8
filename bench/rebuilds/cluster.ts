import { execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { freePorts } from '../../test/support/databases/database-cluster.js';
import { ROOT } from '../harness/launch.js';
import { digits, table } from '../harness/markdown.js';
import type { NodeFigures, NodeOrder } from './node.js';

const IDS = ['a', 'b', 'c'];
/** How often each node waits for the others. It sends its figures the last time. */
const BARRIERS = 3;

/** Measures a rebuild on three nodes, and returns the report with a line for each round and phase. */
export async function measureCluster(rows: number, rounds: number): Promise<string> {
  execFileSync(process.execPath, ['raftd/build.mjs', 'build'], { cwd: ROOT });
  const lines: string[][] = [];
  for (let round = 1; round <= rounds; round++) {
    const nodes = await runNodes(rows);
    for (const phase of ['activation', 'rebuild'] as const) {
      const { longestBlock, duration } = nodes.find(({ isLeader }) => isLeader)![phase];
      const longestWrite = Math.max(...nodes.map((node) => node[phase].longestWrite));
      lines.push([String(round), phase, ...[longestBlock, longestWrite, duration].map((ms) => digits(ms))]);
    }
  }
  const head = ['round', 'phase', 'longest block of the leader', 'longest write on any node', 'duration'];
  return ['**Three nodes on raftd, in ms**:', table(head, lines)].join('\n\n');
}

async function runNodes(rows: number): Promise<readonly NodeFigures[]> {
  const root = mkdtempSync(join(tmpdir(), 'memoir-rebuilds-'));
  const ports = await freePorts(IDS.length);
  const bootstrap = Object.fromEntries(IDS.map((id, i) => [id, `127.0.0.1:${ports[i]}`]));
  const children = IDS.map((id) => {
    const order: NodeOrder = { id, dir: join(root, id), bootstrap, rows };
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
    for (const child of children) child.kill();
    rmSync(root, { recursive: true, maxRetries: 5 });
  }
}
