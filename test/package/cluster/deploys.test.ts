// The supervisor deploys releases of the starter on one folder, under load. Each test continues after the previous one.
// cli/test/supervisor.slow.test.ts has the cases that need no store.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { Agent, request, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';

import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';

import { S3Server } from '../../support/databases/s3-server.js';
import { suiteFolder } from '../../support/folders/temporary-folders.js';
import { HEADERS, PATIENCE, type Clients } from './deploys/clients.js';
import { expectFailed, Machine, type Program } from './deploys/machine.js';
import {
  answeringRoute,
  doubledPoints,
  failureAfterWrite,
  LARGE_BYTES,
  migration,
  onlineRebuild,
  optionalField,
  pauseBefore,
  projections,
  readablePast,
  throwingUpgrade,
  waitingRoute,
} from './deploys/releases.js';

const scratch = suiteFolder();
let machine: Machine;
let url: string;
let clients: Clients;
let s3: S3Server | undefined;
let supervisor: Program;

const points = () => clients.request<{ name: string; sum: number }>('/points');
const proceed = (name: string) => writeFileSync(join(machine.pathOf(name), 'continue'), '');

/** What the releases have in common after the migration and the change of the projection. */
const LATER = [migration(1), projections('points2')];

/** After a kill, only clients that retry are promised an answer. */
async function allowRetries(): Promise<void> {
  await clients.moreWrites();
  clients.retried.length = 0;
}

async function get(path: string, agent: Agent | false = false) {
  const sent = request(url + path, { agent, headers: HEADERS }).end();
  const [answer] = (await once(sent, 'response')) as [IncomingMessage];
  return { answer, isReused: sent.reusedSocket };
}

beforeAll(async () => {
  machine = await Machine.create(scratch);
  ({ url, clients } = machine);
  machine.addRelease('first', [projections('points'), waitingRoute, readablePast]);
  supervisor = machine.supervise('first');
  await supervisor.prints(' serves ');
  supervisor.child.stdout.destroy(); // the servers share it, and must work without it
  clients.start();
  await clients.moreWrites();
}, 600_000);

afterEach(async () => {
  if (supervisor.child.exitCode === null) await clients.moreWrites();
  expect(clients.retried.splice(0), supervisor.output()).toEqual([]);
}, 600_000);

afterAll(async () => {
  await machine.stop();
  await s3?.stop();
});

it('keeps idle connections, waiting requests and stalled clients through a deploy, and ends streams', async () => {
  const changes = [projections('points'), optionalField, answeringRoute, pauseBefore('warmUp')];
  const deploying = machine.deploy('second', changes, '--require-safe');
  await deploying.prints('paused');
  const agent = new Agent({ keepAlive: true });
  await text((await get('/health', agent)).answer);
  const stream = text((await get('/changes?table=tasks')).answer);
  const waiting = get('/waiting');
  const failing = fetch(`${url}/failing`, { method: 'POST' });
  const late = fetch(`${url}/query?late`, { method: 'POST', headers: HEADERS, body: '{"query":{"from":"tasks"}}' });
  const download = await get('/large');
  const upload = request(`${url}/query`, { method: 'POST', headers: HEADERS, agent: false });
  upload.write('{"query":');

  proceed('second');
  await machine.expectDeployed('second', deploying);
  expect(await get('/health', agent)).toMatchObject({ answer: { statusCode: 200 }, isReused: true });
  expect(await stream).toContain('"type":"error"');
  expect((await waiting).answer.statusCode).toBe(200);
  expect((await failing).status).toBe(503); // the route has run, so the next release must not get it
  expect((await late).status).toBe(200); // the handler has refused it
  expect((await buffer(download.answer)).length).toBe(LARGE_BYTES);
  expect(await once(upload.end('{"from":"tasks"}}'), 'response')).toMatchObject([{ statusCode: 200 }]);
  agent.destroy();
});

it('can refuse a changed fold without a new version, and finds it safe with one', async () => {
  await expect.poll(() => clients.completed.length, PATIENCE).toBeGreaterThan(0);
  const changes = [projections('points'), optionalField, doubledPoints(1)];
  const forgotten = machine.deploy('forgotten', changes, '--require-equal-projections');
  await expectFailed(forgotten, 7, 'the folds of points do not give the stored rows');
  const raised = machine.deploy('raised', [projections('points'), optionalField, doubledPoints(2)], '--require-safe');
  await machine.expectDeployed('raised', raised);
});

it('rolls back', async () => {
  await machine.expectDeployed('first', machine.runScript('first', 'deploy'));
  await expectFailed(machine.runScript('first', 'deploy', ['--skip-plan']), 1, 'is already serving');
});

it('migrates, and answers more waiting requests than a user may have open', async () => {
  const deploying = machine.deploy('migrated', [migration(1), projections('points'), pauseBefore('listening')]);
  await deploying.prints('paused');
  const burst = Promise.all(Array.from({ length: 250 }, () => clients.add()));
  // The supervisor answers this itself, after it has accepted the earlier connections.
  const tooLarge = await fetch(`${url}/commands`, { method: 'POST', body: Buffer.alloc(2 ** 20 + 1) });
  expect(tooLarge.status).toBe(413);
  proceed('migrated');
  await Promise.all([burst, machine.expectDeployed('migrated', deploying)]);
});

it('keeps a projection readable while two deploys replace it', async () => {
  await machine.expectDeployed(
    'both',
    machine.deploy('both', [migration(1), projections('points2', 'points'), onlineRebuild]),
  );
  await expect.poll(points, PATIENCE).toMatchObject({ name: 'points2' });
  await machine.expectDeployed('later', machine.deploy('later', LATER, '--skip-plan'));
});

it('keeps the old process if a fold throws in the plan', async () => {
  const old = await machine.serving();
  await expectFailed(machine.deploy('fold', [migration(1), projections('points2', 'broken')]), 3, 'the fold is broken');
  expect(await machine.serving()).toEqual(old);
});

it('keeps the old process if a release cannot warm up, such as one from before the migration', async () => {
  const old = await machine.serving();
  await expectFailed(
    machine.runScript('second', 'deploy', ['--skip-plan']),
    1,
    'SchemaIncompatible',
    'is still serving',
  );
  expect(await machine.serving()).toEqual(old);
});

it('starts the old release again if an upgrade throws in the takeover', async () => {
  await expectFailed(
    machine.deploy('upgrade', [...LATER, throwingUpgrade(true)]),
    1,
    'the upgrade is broken',
    'is serving again',
  );
  expect(await machine.serving()).toMatchObject({ release: machine.pathOf('later') });
});

it('does not restart a release that is killed during the warm-up of the next', async () => {
  const deploying = machine.deploy('successor', [...LATER, pauseBefore('warmUp')], '--skip-plan');
  await deploying.prints('paused');
  const start = supervisor.output().length;
  process.kill((await machine.serving()).pid, 'SIGKILL');
  await deploying.prints('No release serves');
  proceed('successor');
  await machine.expectDeployed('successor', deploying);
  await allowRetries();
  expect(supervisor.output().slice(start)).not.toContain(`Starting ${machine.pathOf('later')}`);
});

it('restarts the current release after a kill of the server, and of the supervisor', async () => {
  const { pid, release } = await machine.serving();
  process.kill(pid, 'SIGKILL');
  expect(await machine.serving()).toEqual({ release, pid: expect.toSatisfy((other) => other !== pid) });

  supervisor.child.kill('SIGKILL');
  await supervisor.ended;
  supervisor = machine.supervise('first');
  expect(await machine.serving()).toMatchObject({ release });
  await allowRetries();
});

it('says that a migration forbids the old release, and tries the new one again', async () => {
  const deploying = machine.deploy('failing', [migration(2), projections('points2'), failureAfterWrite], '--skip-plan');
  await expectFailed(deploying, 1, 'NO RELEASE IS SERVING', 'the data have been migrated');
  proceed('failing');
  expect(await machine.serving()).toMatchObject({ release: machine.pathOf('failing') });
  await allowRetries();
});

it("passes on the claim of a backup, and the command line's socket", async () => {
  s3 = await S3Server.start();
  supervisor.child.kill('SIGTERM');
  await supervisor.ended;
  supervisor = machine.supervise('first', { ...s3.env, BACKUP_URL: s3.url('tasks') });
  await allowRetries();
  await machine.expectDeployed('backup', machine.deploy('backup', [migration(2), projections('points2')]));
  await expect.poll(async () => (await fetch(`${url}/health/backup`)).status, PATIENCE).toBe(200);
  const resuming = machine.runScript('backup', 'resume', ['latest'], { DATA_DIR: machine.pathOf('data') });
  await expectFailed(resuming, 1, 'the store has no effects'); // this answer comes from the server
  expect((await resuming.ended).output).not.toMatch(/^ +at /m);
});

it('has run every acknowledged command once, and stops on SIGTERM', async () => {
  await clients.stop();
  expect(clients.failures).toEqual([]);
  type Task = { id: string; title: [string]; done: boolean };
  const { result } = await clients.request<{ result: Task[] }>('/query', { query: { from: 'tasks' } });
  expect(result.map(({ title }) => title[0]).toSorted()).toEqual(clients.added.toSorted());
  expect(result.flatMap(({ id, done }) => (done ? id : [])).toSorted()).toEqual(clients.completed.toSorted());
  expect(await points()).toEqual({ name: 'points2', sum: 10 * clients.completed.length });

  supervisor.child.kill('SIGTERM');
  expect(await supervisor.ended).toMatchObject({ code: 0 });
  await expectFailed(machine.runScript('later', 'deploy'), 1, 'Cannot reach the supervisor');
});
