// Servers that hang, under a supervisor whose minute takes three seconds.
import { setTimeout as sleep } from 'node:timers/promises';

import { expect, it } from 'vitest';

import {
  createRelease,
  deploy,
  expectEnd,
  get,
  health,
  PATIENCE,
  remove,
  serving,
  startSupervisor,
  SUPERVISE,
  useProject,
  write,
} from './support/supervised-project.js';

const MINUTE_MS = 3000;
const FAST_TIMERS = `
  const original = setInterval;
  globalThis.setInterval = (work, ms) => original(work, (ms * ${MINUTE_MS}) / 60_000);`;

useProject();

function startFast(line = SUPERVISE) {
  write('fast.cjs', FAST_TIMERS);
  return startSupervisor(`FLAGS=--require=../fast.cjs; ${line}`);
}

it("restarts a server that hangs with the starter's script, but not one that is busy in its opening", async () => {
  const supervisor = await startFast();
  const { pid } = await serving();
  write('old/block-request');
  write('old/block-takeOver');
  expect((await get('/block')).status).toBe(503);
  await supervisor.prints(`Process ${pid} hangs`);
  await supervisor.prints('server: undefined\nblocked');
  const waiting = health();
  await sleep(1.5 * MINUTE_MS);
  remove('old/block-takeOver');
  expect(await waiting).toBe(200);
  expect(supervisor.output().match(/hangs|Starting/g)).toEqual(['Starting', 'hangs', 'Starting']);
});

it('only reports a hang without the flag, and answers /health with 503 until the server responds', async () => {
  const supervisor = await startFast('exec memoir supervise');
  const old = await serving();
  write('old/block-request');
  const blocked = get('/block');
  await supervisor.prints('blocked');
  expect([await health(), await health()]).toEqual([503, 503]);
  await supervisor.prints('pass --restart-hung');
  remove('old/block-request');
  await supervisor.prints('responds again');
  expect([(await blocked).status, await health(), await serving()]).toEqual([200, 200, old]);
});

it('deploys if the server hangs in an erasure', async () => {
  const supervisor = await startFast('exec memoir supervise');
  const { pid } = await serving();
  write('old/rewrites');
  createRelease('new');
  const deploying = deploy('new');
  await deploying.prints('Waiting for an erasure');
  process.kill(pid, 'SIGSTOP');
  try {
    await supervisor.prints('takes over');
  } finally {
    process.kill(pid, 'SIGCONT');
  }
  await expectEnd(deploying, 0);
  await expect.poll(serving, PATIENCE).toMatchObject({ name: 'new' });
});

it('does not blame a server that was suspended with it', async () => {
  const supervisor = await startFast();
  const pids = [supervisor.child.pid!, (await serving()).pid];
  for (const pid of pids) process.kill(pid, 'SIGSTOP');
  await sleep(1.5 * MINUTE_MS);
  for (const pid of pids) process.kill(pid, 'SIGCONT');
  await sleep(1.5 * MINUTE_MS);
  expect(await health()).toBe(200);
  expect(supervisor.output()).not.toContain('hangs');
});
