/**
 * Runs node.ts three times on this machine, and kills the leader: `npm run example:raft`. That needs Go, as
 * docs/cluster/cluster.md says.
 */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

import type { NodeStatus } from 'memoir/fsm';

const PORTS: Readonly<Record<string, number>> = { a: 18_111, b: 18_112, c: 18_113 };
const IDS = Object.keys(PORTS);
const root = mkdtempSync(join(tmpdir(), 'memoir-raft-'));

function start(id: string) {
  const program = fileURLToPath(new URL('node.ts', import.meta.url));
  const args = [...process.execArgv, program, id, join(root, id), String(PORTS[id])];
  const child = spawn(process.execPath, args, { stdio: 'inherit' });
  const ended = once(child, 'exit');
  return { stop: (signal: NodeJS.Signals) => (child.kill(signal), ended) };
}

/** Repeats an attempt until it has a result. */
async function until<A>(attempt: () => Promise<A | false>): Promise<A> {
  for (const end = Date.now() + 120_000; Date.now() < end; await sleep(100)) {
    const result = await attempt().catch(() => false as const);
    if (result !== false) return result;
  }
  throw new Error('the cluster does not answer');
}

/** Asks again while the node is not ready. A command runs only once, because it keeps its id. */
function ask<A>(id: string, path: string, body?: object): Promise<A> {
  const init = body && { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
  return until(async () => {
    const response = await fetch(`http://127.0.0.1:${PORTS[id]}/${path}`, init);
    return response.status !== 503 && ((await response.json()) as A);
  });
}

const status = (id: string) => ask<NodeStatus & { readonly hash: string }>(id, 'status');
const run = (id: string, name: string, input: unknown) =>
  ask<{ readonly position: object }>(id, 'commands', { id: randomUUID(), name, input });

async function tasksOn(id: string, at?: object): Promise<string> {
  return JSON.stringify(
    (await ask<{ readonly result: unknown }>(id, 'query', { query: { from: 'tasks' }, at })).result,
  );
}

const nodes = new Map(IDS.map((id) => [id, start(id)]));
try {
  const leader = await until(async () => (await status('a')).leader ?? false);
  const follower = IDS.find((id) => id !== leader)!;
  await run(follower, 'start', { id: 'build', timeoutMs: 600_000 });
  const { position } = await run(follower, 'start', { id: 'deploy', timeoutMs: 1000 });
  console.log(`${leader} leads, and ${follower} has taken two commands; killing ${leader}`);

  await nodes.get(leader)!.stop('SIGKILL');
  await run(follower, 'finish', 'build');
  await until(async () => (await tasksOn(follower)).includes('timedOut'));
  console.log(`${(await status(follower)).leader} leads, and a task has timed out: ${await tasksOn(follower)}`);

  nodes.set(leader, start(leader));
  const statuses = await until(async () => {
    const all = await Promise.all(IDS.map(status));
    return new Set(all.map(({ appliedIndex }) => appliedIndex)).size === 1 && all;
  });
  for (const { id, appliedIndex, hash } of statuses) console.log(`${id} at index ${appliedIndex}: state hash ${hash}`);
  console.log(`${leader} has restarted, and still reads the past: ${await tasksOn(leader, position)}`);
} finally {
  await Promise.all([...nodes.values()].map((node) => node.stop('SIGTERM')));
  rmSync(root, { recursive: true });
}
