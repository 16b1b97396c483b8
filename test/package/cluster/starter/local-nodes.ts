import { spawn } from 'node:child_process';
import { once } from 'node:events';

import { expect } from 'vitest';

import { freePorts } from '../../../support/databases/database-cluster.js';
import { PATIENTLY, post } from './container.js';

export const ADD = { id: '1', name: 'add', input: { title: 'Hello' } };
export const TASKS = { query: { from: 'tasks' } };

/** Runs `npm run dev`, writes to one node, and reads from the other two. */
export async function expectLocalNodes(project: string): Promise<void> {
  // The script needs a range of ports, which lies below those of the other tests.
  const port = 10_000 + ((await freePorts(1))[0]! % 300) * 30;
  const env = { ...process.env, PORT: String(port) };
  const npm = spawn('npm', ['run', 'dev'], { cwd: project, env, detached: true });
  const closed = once(npm, 'close');
  try {
    await expect.poll(() => post(port, '/commands', 'ada', ADD), PATIENTLY).toMatchObject({ status: 200 });
    for (const other of [port + 1, port + 2])
      await expect.poll(() => post(other, '/query', 'ada', TASKS), PATIENTLY).toHaveProperty('body.result.length', 1);
  } finally {
    process.kill(-npm.pid!, 'SIGINT');
    await closed;
  }
}
