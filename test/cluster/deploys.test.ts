// The starter's supervisor deploys releases on one folder, under load. Each test continues after the previous one.
// cli/test/supervisor.slow.test.ts has the cases that need no store.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { Agent, request, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';

import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';

import { freePorts } from '../support/databases/database-cluster.js';
import { S3Server } from '../support/databases/s3-server.js';
import { suiteFolder } from '../support/folders/temporary-folders.js';
import { Clients, HEADERS, PATIENCE, TOKEN } from './deploys/clients.js';
import {
  answeringRoute,
  createRelease,
  createStarter,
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
  type Change,
} from './deploys/releases.js';

const scratch = suiteFolder();
const project = join(scratch, 'project');
const running = new Set<ChildProcess>();
let url: string;
let clients: Clients;
let s3: S3Server | undefined;
let supervisor: ReturnType<typeof runScript>;

const folderOf = (name: string) => join(realpathSync(scratch), name);
const serving = () => clients.request<{ pid: number; release: string }>('/process');
const points = () => clients.request<{ name: string; sum: number }>('/points');
const proceed = (name: string) => writeFileSync(join(folderOf(name), 'continue'), '');

/** What the releases have in common after the migration and the change of the projection. */
const LATER = [migration(1), projections('points2')];

/** Runs a script of package.json without npm and its shell, so that SIGKILL reaches it. */
function runScript(release: string, script: string, flags: readonly string[] = [], variables: object = {}) {
  const cwd = folderOf(release);
  const { scripts } = JSON.parse(readFileSync(join(cwd, 'package.json'), 'utf8')) as {
    scripts: Record<string, string>;
  };
  const NODE_COMPILE_CACHE = process.env['NODE_COMPILE_CACHE'] ?? join(scratch, 'compiled');
  const env = { NODE_COMPILE_CACHE, DEPLOY_DIR: scratch, ...variables };
  const words = scripts[script]!.split(' ');
  const child = spawn(process.execPath, [...words.slice(words.indexOf('node') + 1), ...flags], { cwd, env });
  running.add(child);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (output += chunk));
  // The supervisor's children share its output, so `close` also waits for them, unless that is closed.
  const ended = once(child, 'close').then(() => {
    running.delete(child);
    return { code: child.exitCode, output };
  });
  const prints = (wanted: string) => vi.waitFor(() => expect(output).toContain(wanted), PATIENCE);
  return { child, ended, prints, output: () => output };
}

function supervise(variables: object = {}) {
  const settings = { APP_ENV: 'production', DATA_DIR: folderOf('data'), MEMOIR_SECRET: TOKEN };
  const address = { HOST: '127.0.0.1', PORT: new URL(url).port };
  return runScript('first', 'supervise', [], { ...settings, ...address, ...variables, API_TOKENS: `ada:${TOKEN}` });
}

function deploy(name: string, changes: readonly Change[], ...flags: string[]) {
  createRelease(project, folderOf(name), changes);
  return runScript(name, 'deploy', flags);
}

async function expectDeployed(name: string, { ended }: ReturnType<typeof deploy>): Promise<void> {
  const { code, output } = await ended;
  expect(code, output).toBe(0);
  expect(await serving()).toMatchObject({ release: folderOf(name) });
  expect(realpathSync(join(scratch, 'current'))).toBe(folderOf(name));
}

async function expectFailed({ ended }: ReturnType<typeof deploy>, exitCode: number, ...messages: string[]) {
  const { code, output } = await ended;
  for (const message of messages) expect(output).toContain(message);
  expect(code, output).toBe(exitCode);
}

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
  createStarter(project);
  mkdirSync(folderOf('data'));
  createRelease(project, folderOf('first'), [projections('points'), waitingRoute, readablePast]);
  url = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  clients = new Clients(url);
  supervisor = supervise();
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
  const closed = [...running].map((child) => once(child, 'close'));
  for (const child of running) child.kill('SIGKILL');
  await Promise.all([...closed, clients.stop()]);
  await s3?.stop();
});

it('keeps idle connections, waiting requests and stalled clients through a deploy, and ends streams', async () => {
  const changes = [projections('points'), optionalField, answeringRoute, pauseBefore('warmUp')];
  const deploying = deploy('second', changes, '--require-safe');
  await deploying.prints('paused');
  const agent = new Agent({ keepAlive: true });
  await text((await get('/health', agent)).answer);
  const stream = text((await get('/changes?table=tasks')).answer);
  const waiting = get('/waiting');
  const download = await get('/large');
  const upload = request(`${url}/query`, { method: 'POST', headers: HEADERS, agent: false });
  upload.write('{"query":');

  proceed('second');
  await expectDeployed('second', deploying);
  expect(await get('/health', agent)).toMatchObject({ answer: { statusCode: 200 }, isReused: true });
  expect(await stream).toContain('"type":"error"');
  expect((await waiting).answer.statusCode).toBe(200);
  expect((await buffer(download.answer)).length).toBe(LARGE_BYTES);
  expect(await once(upload.end('{"from":"tasks"}}'), 'response')).toMatchObject([{ statusCode: 200 }]);
  agent.destroy();
});

it('rolls back', async () => {
  await expectDeployed('first', runScript('first', 'deploy'));
  await expectFailed(runScript('first', 'deploy', ['--skip-plan']), 1, 'is already serving');
});

it('migrates, and answers more waiting requests than a user may have open', async () => {
  const deploying = deploy('migrated', [migration(1), projections('points'), pauseBefore('listening')]);
  await deploying.prints('paused');
  const burst = Promise.all(Array.from({ length: 250 }, () => clients.add()));
  // The supervisor answers this itself, after it has accepted the earlier connections.
  const tooLarge = await fetch(`${url}/commands`, { method: 'POST', body: Buffer.alloc(2 ** 20 + 1) });
  expect(tooLarge.status).toBe(413);
  proceed('migrated');
  await Promise.all([burst, expectDeployed('migrated', deploying)]);
});

it('keeps a projection readable while two deploys replace it', async () => {
  await expectDeployed('both', deploy('both', [migration(1), projections('points2', 'points'), onlineRebuild]));
  await expect.poll(points, PATIENCE).toMatchObject({ name: 'points2' });
  await expectDeployed('later', deploy('later', LATER, '--skip-plan'));
});

it('keeps the old process if a fold throws in the plan', async () => {
  const old = await serving();
  await expectFailed(deploy('fold', [migration(1), projections('points2', 'broken')]), 3, 'the fold is broken');
  expect(await serving()).toEqual(old);
});

it('keeps the old process if a release cannot warm up, such as one from before the migration', async () => {
  const old = await serving();
  await expectFailed(runScript('second', 'deploy', ['--skip-plan']), 1, 'SchemaIncompatible', 'is still serving');
  expect(await serving()).toEqual(old);
});

it('starts the old release again if an upgrade throws in the takeover', async () => {
  await expectFailed(deploy('upgrade', [...LATER, throwingUpgrade]), 1, 'the upgrade is broken', 'is serving again');
  expect(await serving()).toMatchObject({ release: folderOf('later') });
});

it('does not restart a release that is killed during the warm-up of the next', async () => {
  const deploying = deploy('successor', [...LATER, pauseBefore('warmUp')], '--skip-plan');
  await deploying.prints('paused');
  const start = supervisor.output().length;
  process.kill((await serving()).pid, 'SIGKILL');
  await deploying.prints('No release serves');
  proceed('successor');
  await expectDeployed('successor', deploying);
  await allowRetries();
  expect(supervisor.output().slice(start)).not.toContain(`Starting ${folderOf('later')}`);
});

it('restarts the current release after a kill of the server, and of the supervisor', async () => {
  const { pid, release } = await serving();
  process.kill(pid, 'SIGKILL');
  expect(await serving()).toEqual({ release, pid: expect.toSatisfy((other) => other !== pid) });

  supervisor.child.kill('SIGKILL');
  await supervisor.ended;
  supervisor = supervise();
  expect(await serving()).toMatchObject({ release });
  await allowRetries();
});

it('says that a migration forbids the old release, and tries the new one again', async () => {
  const deploying = deploy('failing', [migration(2), projections('points2'), failureAfterWrite], '--skip-plan');
  await expectFailed(deploying, 1, 'NO RELEASE IS SERVING', 'the data have been migrated');
  proceed('failing');
  expect(await serving()).toMatchObject({ release: folderOf('failing') });
  await allowRetries();
});

it("passes on the claim of a backup, and the command line's socket", async () => {
  s3 = await S3Server.start();
  supervisor.child.kill('SIGTERM');
  await supervisor.ended;
  supervisor = supervise({ ...s3.env, BACKUP_URL: s3.url('tasks') });
  await allowRetries();
  await expectDeployed('backup', deploy('backup', [migration(2), projections('points2')]));
  await expect.poll(async () => (await fetch(`${url}/health/backup`)).status, PATIENCE).toBe(200);
  const resuming = runScript('backup', 'resume', ['latest'], { DATA_DIR: folderOf('data') });
  await expectFailed(resuming, 1, 'the store has no effects'); // this answer comes from the server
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
  await expectFailed(runScript('later', 'deploy'), 1, 'Cannot reach the supervisor');
});
