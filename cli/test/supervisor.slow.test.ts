// `memoir supervise` and `memoir deploy`, with fake servers. test/package/cluster/deploys.test.ts has real ones.
import { once } from 'node:events';
import { existsSync, statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { openStore } from 'memoir';
import { fileLog } from 'memoir/log/file';
import { sessionTables } from 'memoir/server';
import { beforeEach, expect, it } from 'vitest';

import {
  createRealRelease,
  createRelease,
  DEPLOY,
  deploy,
  DEPLOY_WITH_PLAN,
  expectEnd,
  get,
  health,
  pathOf,
  PATIENCE,
  remove,
  run,
  serving,
  startSupervisor,
  SUPERVISE,
  useProject,
  write,
  type Program,
} from './support/supervised-project.js';

let supervisor: Program;

/** The outer shell stands for npm: it stays as the command's parent. */
const deployWithParent = (release: string, variables = '') => run(release, `sh -c '${variables} ${DEPLOY}'; exit`);

async function start(): Promise<void> {
  supervisor = await startSupervisor(`FLAGS='--max-old-space-size=900 --no-warnings'; MAIL_KEY=key ${SUPERVISE}`);
}

useProject();
beforeEach(start, 240_000);

it('permits one supervisor and one deploy, only to its user, and finishes a handover despite a signal', async () => {
  createRelease('new', 'pause-takeOver');
  const deploying = deploy('new');
  await deploying.prints('takes over');
  await expectEnd(deploy('old'), 1, 'Another deploy is running');
  await expectEnd(run('old', SUPERVISE), 1, 'Another supervisor');
  expect(statSync(pathOf('deploy.sock')).mode & 0o077).toBe(0);

  deploying.child.kill('SIGINT');
  await Promise.race([deploying.prints('Cancelling'), deploying.ended]);
  remove('new/pause-takeOver');
  await expectEnd(deploying, 0);
  expect(await serving()).toMatchObject({ name: 'new' });
});

it('obeys the plan and deploys when the output of the supervisor and of the command is closed', async () => {
  supervisor.closeOutput();
  createRelease('new');
  const runWithoutOutput = (line: string) => {
    const program = run('new', `read go; ${line}`);
    program.closeOutput();
    program.child.stdin.end('\n');
    return program;
  };
  await expectEnd(runWithoutOutput(DEPLOY_WITH_PLAN), 3);
  await expectEnd(runWithoutOutput(DEPLOY), 0);
  expect(await serving()).toMatchObject({ name: 'new' });
});

it('gives the server and the plan its memory flags and variables, and can cancel the plan', async () => {
  createRelease('new', 'pause-plan');
  await supervisor.prints('server: --max-old-space-size=900 key');
  const planning = run('new', `${DEPLOY_WITH_PLAN} --require-safe --require-equal-projections`);
  await planning.prints('plan: --max-old-space-size=900 key --check-projections --require-safe');
  await planning.prints('--require-equal-projections\nno overlap');
  planning.child.kill('SIGINT');
  await expectEnd(planning, 1, 'The plan was cancelled');
  await expectEnd(run('new', `${DEPLOY} --require-safe`), 2, 'needs the plan');
  expect(await serving()).toMatchObject({ name: 'old' });
});

it('cancels a deploy whose command loses its parent, in the warm-up or while Node starts', async () => {
  const old = await serving();
  createRelease('new', 'pause-warmUp');
  const warming = deployWithParent('new');
  await warming.prints('paused');
  warming.child.kill('SIGKILL');
  await warming.prints('is still serving');

  write('new/wait.cjs', "console.error('paused'); while (require('node:fs').existsSync('pause-warmUp'));");
  const starting = deployWithParent('new', 'NODE_OPTIONS=--require=./wait.cjs');
  await starting.prints('paused');
  starting.child.kill('SIGHUP');
  await once(starting.child, 'exit');
  remove('new/pause-warmUp');
  await expectEnd(starting, null, 'nothing was deployed');
  expect(await serving()).toEqual(old);
});

it('kills and forgets a cancelled release, and returns to the old one if it stops during a deploy', async () => {
  const old = await serving();
  createRelease('busy', 'pause-warmUp', 'ignores-SIGTERM');
  const cancelled = deploy('busy');
  await cancelled.prints('paused');
  cancelled.child.kill('SIGTERM');
  await expectEnd(cancelled, 1, 'is still serving');
  expect(cancelled.output()).not.toContain('ignored SIGTERM');
  expect(existsSync(pathOf('unfinished'))).toBe(false);
  expect(await serving()).toEqual(old);

  createRelease('new', 'pause-warmUp');
  const deploying = deploy('new');
  await deploying.prints('paused');
  await supervisor.stop('SIGKILL');
  await expectEnd(deploying, 1, 'The supervisor has stopped');
  remove('new/pause-warmUp');
  await start();
  expect(await serving()).toMatchObject({ name: 'old' });
});

it('remembers the release that has migrated the data when a fix fails', async () => {
  createRelease('migrated', 'migrates', 'fail-takeOver');
  createRelease('fix', 'migrates', 'fail-warmUp');
  await expectEnd(deploy('migrated'), 1, 'the data have been migrated');
  await expectEnd(deploy('fix'), 1, 'NO RELEASE IS SERVING');
  expect(await health()).toBe(503);
  await supervisor.stop('SIGKILL');
  remove('migrated/fail-takeOver');
  remove('fix/fail-warmUp');
  await start();
  expect(await serving()).toMatchObject({ name: 'migrated' });
});

it('restarts a server that crashes while the new release hangs in its start', async () => {
  const { pid } = await serving();
  createRelease('new', 'pause-start');
  const deploying = deploy('new');
  await deploying.prints('paused');
  process.kill(pid, 'SIGKILL');
  await expect.poll(serving, PATIENCE).toEqual({ name: 'old', pid: expect.toSatisfy((other) => other !== pid) });

  remove('new/pause-start');
  await expectEnd(deploying, 0);
  expect(await serving()).toMatchObject({ name: 'new' });
});

it('logs the signal or the exit code of each server that ends', async () => {
  const { pid } = await serving();
  process.kill(pid, 'SIGKILL');
  await supervisor.prints(`Process ${pid} was ended by SIGKILL.`);
  createRelease('new', 'fail-start');
  await expectEnd(deploy('new'), 1, 'has exited with code 1.');
  await supervisor.prints('has exited with code 1.');
});

it.each([
  ['passes on', 'POST', 503],
  ['repeats', 'GET', 200],
])("%s a route's own 503 for %s in a handover", async (_, method, status) => {
  createRelease('failing', 'fails-orders');
  createRelease('new');
  await expectEnd(deploy('failing'), 0);
  const order = get('/order', method);
  await supervisor.prints('ordered');
  await expectEnd(deploy('new'), 0);
  expect((await order).status).toBe(status);
});

it('falls back while the old process has not exited yet', async () => {
  createRelease('lingering', 'ignores-SIGTERM');
  createRelease('new', 'fail-takeOver');
  await expectEnd(deploy('lingering'), 0);
  const { pid } = await serving();
  remove('lingering/ignores-SIGTERM');
  await expectEnd(deploy('new'), 1, 'is serving again');
  expect(process.kill(pid, 'SIGKILL')).toBe(true);
});

it('starts no release on unknown data, not even as a fallback, until a deploy succeeds', async () => {
  await supervisor.stop('SIGTERM');
  await (await openStore({ tables: sessionTables(), log: fileLog({ dir: pathOf('data') }) })).close();
  createRelease('other', 'fail-takeOver');
  supervisor = await startSupervisor(SUPERVISE, 'other', 'has no record');
  expect(await health()).toBe(503);
  await expectEnd(deploy('other'), 1, 'NO RELEASE IS SERVING');
  remove('other/fail-takeOver');
  await expectEnd(deploy('other'), 0);
  expect(supervisor.output()).not.toContain(`Starting ${pathOf('old')}`);

  await supervisor.stop('SIGTERM');
  await start();
  expect(await serving()).toMatchObject({ name: 'other' });
});

it('lets /health wait during a recovery, and answers 503 as soon as no release can start', async () => {
  write('old/pause-takeOver');
  process.kill((await serving()).pid, 'SIGKILL');
  await supervisor.prints('paused');
  const waiting = health();
  expect(await Promise.race([waiting, sleep(300, 'waits')])).toBe('waits');
  write('old/fail-takeOver');
  remove('old/pause-takeOver');
  expect([await waiting, await health()]).toEqual([503, 503]);
  remove('old/fail-takeOver');
  await expect.poll(health, PATIENCE).toBe(200);
});

it.each(['erase', 'restore'])('lets a deploy wait while a real server runs %s, and can cancel it', async (work) => {
  createRealRelease('real', work);
  await expectEnd(deploy('real'), 0);
  createRelease('new', 'safe');
  const planning = run('new', DEPLOY_WITH_PLAN);
  await planning.prints('Waiting for an erasure or a restore');
  planning.child.kill('SIGINT');
  await expectEnd(planning, 1, 'was cancelled');
  expect(planning.output()).not.toContain('plan:');

  const deploying = deploy('new');
  await deploying.prints('Waiting for an erasure or a restore');
  expect(await serving()).toMatchObject({ name: 'real' });
  remove(`real/${work}`);
  await expectEnd(deploying, 0);
});

it('hands over after an erasure only when the standby is warm again', async () => {
  write('old/rewrites');
  createRelease('new', 'pause-reload');
  const deploying = deploy('new');
  await deploying.prints('Waiting for an erasure');
  write('new/cools');
  await deploying.prints('is not warm');
  remove('old/rewrites');
  await sleep(2000);
  expect(deploying.output()).not.toContain('takes over');
  remove('new/pause-reload');
  await expectEnd(deploying, 0);
});
