// The starter of the installed package, with a bucket and an effect. Most tests continue with what the previous one has
// left.
import { execFile, execFileSync, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { gunzipSync } from 'node:zlib';

import { GetObjectCommand } from '@aws-sdk/client-s3';
import { buildSync } from 'esbuild';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';

import { S3Server } from '../../support/databases/s3-server.js';
import { folderIn, suiteFolder } from '../../support/folders/temporary-folders.js';
import { createStarter } from './deploys/releases.js';

const TOKEN = randomUUID();
const PATIENCE = { timeout: 90_000, interval: 100 };
/** Generous, for a busy machine. */
const LOSS_MS_MAX = 10_000;
const WRONG_KEY = { AWS_SECRET_ACCESS_KEY: 'outdated' };
const DEPLOYS = Number(process.env['MEMOIR_DEPLOYS'] ?? 2);

/** It takes a moment, so that deliveries are pending when a server stops. */
const EFFECT = `
import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { effects as effect } from 'memoir';

const TaskCompleted = ({ data }) => sleep(20).then(() => appendFileSync(process.env.EMAILS, data.task + '\\n'));
export const effects = [effect({ name: 'emails', events, on: { TaskCompleted } })];
`;

const SUBSCRIPTION = `
  store.changes({ name: 'billing', from: 'now', events: ['TaskCompleted'] })
    .subscribe({ next: (one) => one.ack(), error: onError });
`;

/** It has no node_modules. */
const image = suiteFolder();
const emails = join(image, 'emails');
const project = suiteFolder();
const data = join(project, 'volume');
const command = join(project, 'node_modules/memoir/dist/cli/memoir.js');
let s3: S3Server;

beforeAll(async () => {
  createStarter(project);
  appendFileSync(join(project, 'server/schema.ts'), EFFECT);
  const app = join(project, 'server/app.ts');
  writeFileSync(app, readFileSync(app, 'utf8').replace('  try {', `${SUBSCRIPTION}$&`));
  buildSync({
    entryPoints: [join(project, 'server/main.ts')],
    outfile: join(image, 'main.mjs'),
    bundle: true,
    platform: 'node',
    format: 'esm',
    // The AWS client calls `require`.
    banner: { js: "const require = process.getBuiltinModule('node:module').createRequire(import.meta.url);" },
  });
  writeFileSync(emails, '');
  s3 = await S3Server.start();
}, 120_000);

afterAll(() => s3.stop());

function replaceDisk(): void {
  rmSync(data, { recursive: true, force: true, maxRetries: 5 });
  mkdirSync(data);
}

const newDisk = () => folderIn(project);
const delivered = () => readFileSync(emails, 'utf8').split('\n').slice(0, -1);
const memoir = (...args: string[]) => String(execFileSync(process.execPath, [command, ...args], { env: s3.env }));

/** Runs the bundled server. Its process group stands for the machine. */
function launch(variables: Record<string, string> = {}) {
  const settings = { APP_ENV: 'production', DATA_DIR: data, MEMOIR_SECRET: TOKEN, API_TOKENS: `ada:${TOKEN}` };
  const backup = { ...s3.env, BACKUP_URL: s3.url('tasks'), BACKUP_TAKEOVER_MS: '2000' };
  const env = { ...settings, ...backup, HOST: '127.0.0.1', PORT: '0', EMAILS: emails, ...variables };
  const child = spawn(process.execPath, ['main.mjs'], { cwd: image, env, detached: true });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
  const ended = once(child, 'close').then(() => child.exitCode);
  const signal = (name: NodeJS.Signals): Promise<number | null> => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid!, name);
    return ended;
  };
  onTestFinished(async () => void (await signal('SIGKILL')));
  return { ended, signal, output: () => output };
}

const start = (variables?: Record<string, string>) => whenListening(launch(variables));

async function whenListening(machine: ReturnType<typeof launch>) {
  await expect.poll(machine.output, PATIENCE).toContain('Listening on');
  const url = /Listening on (\S+)/.exec(machine.output())![1]!;
  const post = async (path: string, body: unknown): Promise<unknown> => {
    const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' };
    const response = await fetch(`${url}/${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
    if (!response.ok) throw new Error(await response.text());
    const { result, value } = (await response.json()) as { result?: unknown; value?: unknown };
    return result ?? value;
  };
  return {
    ...machine,
    status: async (path: string) => (await fetch(url + path)).status,
    add: (number: number) => post('commands', { id: randomUUID(), name: 'add', input: { title: String(number) } }),
    complete: (id: unknown) => post('commands', { id: randomUUID(), name: 'complete', input: { id } }),
    tasks: async () => (await post('query', { query: { from: 'tasks' } })) as { id: string; done: boolean }[],
    async numbers() {
      const tasks = (await post('query', { query: { from: 'tasks', select: ['title'] } })) as { title: string }[];
      return tasks.map(({ title }) => Number(title)).sort((a, b) => a - b);
    },
  };
}

type Server = Awaited<ReturnType<typeof start>>;

/** Adds numbered tasks until a request fails. Returns when each was acknowledged. */
async function load(server: Server, first: number): Promise<readonly number[]> {
  const times: number[] = [];
  for (;;) {
    try {
      await server.add(first + times.length);
    } catch {
      return times;
    }
    times.push(Date.now());
    await sleep(10);
  }
}

/** Resolves when the backup has got new batches this many times. */
async function commits(count: number): Promise<void> {
  const request = new GetObjectCommand({ Bucket: s3.bucket, Key: 'tasks/head.json.gz' });
  const head = async () => {
    const bytes = await (await s3.client.send(request)).Body!.transformToByteArray();
    return (JSON.parse(String(gunzipSync(bytes))) as { current: { head: number } }).current.head;
  };
  for (let i = 0; i < count; i++) {
    const before = await head();
    await expect.poll(head, PATIENCE).toBeGreaterThan(before);
  }
}

it(`loses no write and no delivery in ${DEPLOYS} deploys onto empty disks, half of which overlap`, async () => {
  const deploy = () => launch({ DATA_DIR: newDisk(), BACKUP_URL: s3.url('deploys'), BACKUP_TAKEOVER_MS: '' });
  const added: unknown[] = [];
  const completed: unknown[] = [];
  const work = async (on: Server): Promise<never> => {
    for (;;) {
      const id = await on.add(0);
      added.push(id);
      await on.complete(id);
      completed.push(id);
      await sleep(40);
    }
  };
  const moreWrites = () => expect.poll(() => completed.length, PATIENCE).toBeGreaterThan(completed.length + 20);
  let server = await whenListening(deploy());
  expect(server.output()).toContain('Began empty');
  for (let number = 0; number < DEPLOYS; number++) {
    const clients = [server, server, server].map(work);
    const stopped = Promise.allSettled(clients);
    const early = number % 2 === 0 ? deploy() : undefined;
    if (early !== undefined) await vi.waitUntil(() => early.output().includes('is claimed by process'), PATIENCE);
    await Promise.race([moreWrites(), ...clients]);
    expect(early?.output() ?? '').not.toContain('Listening');
    expect(await server.signal('SIGTERM'), server.output()).toBe(0);
    await stopped;
    server = await whenListening(early ?? deploy());
    for (const path of ['backup', 'effects', 'subscriptions']) expect(await server.status(`/health/${path}`)).toBe(200);
    expect(server.output()).toContain('Was handed over');
  }
  const tasks = await server.tasks();
  const done = tasks.flatMap((task) => (task.done ? task.id : []));
  expect(tasks.map(({ id }) => id)).toEqual(expect.arrayContaining(added));
  expect(done).toEqual(expect.arrayContaining(completed));
  await expect.poll(() => delivered().toSorted(), PATIENCE).toEqual(done.toSorted());
  expect(JSON.parse(memoir('verify', s3.url('deploys'), '--json'))).toMatchObject({ isWhole: true, generation: 1 });
  console.info(`${added.length + completed.length} acknowledged writes, ${done.length} deliveries`);
});

it('loses only the last seconds with its machine, twice, and nothing after a shutdown', async () => {
  replaceDisk();
  let server = await start();
  let count = 0;
  for (const signal of ['SIGKILL', 'SIGKILL', 'SIGTERM'] as const) {
    const loading = load(server, count);
    await commits(signal === 'SIGKILL' ? 3 : 1);
    await sleep(300);
    expect(await server.status('/health/backup')).toBe(200);
    const killedAt = Date.now();
    expect(await server.signal(signal)).toBe(signal === 'SIGKILL' ? null : 0);
    const times = await loading;
    replaceDisk();

    server = await start();
    expect(server.output()).toContain(signal === 'SIGKILL' ? 'Restored the backup' : 'Was handed over');
    expect(server.output().includes('WritesMayBeLost')).toBe(signal === 'SIGKILL');
    const numbers = await server.numbers();
    expect(numbers).toEqual([...numbers.keys()]);
    expect(numbers.length).toBeGreaterThan(count);
    const lost = times.slice(numbers.length - count);
    expect(lost.filter((time) => signal === 'SIGTERM' || time < killedAt - LOSS_MS_MAX)).toEqual([]);
    count = numbers.length;
  }
  expect(JSON.parse(memoir('verify', s3.url('tasks'), '--json'))).toMatchObject({ isWhole: true, generation: 3 });
});

it('shows that a restore has paused its effects and stopped its subscription, and resumes the effects', async () => {
  const server = await start();
  const id = await server.add(-1);
  await server.complete(id);
  expect([await server.status('/health'), await server.status('/health/effects')]).toEqual([200, 503]);
  expect(server.output()).toContain('Continued from the data folder');
  expect(await server.status('/health/subscriptions')).toBe(503);
  const args = ['server/scripts/resume.ts', 'restore'];
  // Asynchronously, so that `fetch` notices if the server closes an idle connection meanwhile.
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: project, env: { DATA_DIR: data } });
  expect([stdout, await server.status('/health/effects')]).toEqual(['Resumed emails.\n', 200]);
  await expect.poll(delivered, PATIENCE).toContain(id);
});

it('serves only reads while the bucket is unavailable, and reports that the backup is late', async () => {
  const server = await start(WRONG_KEY);
  const numbers = await server.numbers();
  expect(numbers).toContain(-1);
  await expect(server.add(-2)).rejects.toThrow('LogRefused');
  expect(await server.numbers()).toEqual(numbers);
  await expect.poll(() => server.status('/health/backup'), PATIENCE).toBe(503);
  expect([await server.status('/health'), server.output()]).toEqual([200, expect.stringContaining('403')]);
});

it('does not start on an empty folder while the bucket is unavailable', async () => {
  replaceDisk();
  const machine = launch(WRONG_KEY);
  expect(await machine.ended).toBe(1);
  expect(machine.output()).toContain('cannot read head.json.gz');
});

it('ends its restore on SIGTERM', async () => {
  const silent = createServer((socket) => socket.on('error', () => undefined).resume()).listen(0, '127.0.0.1');
  onTestFinished(() => void silent.close());
  await once(silent, 'listening');
  replaceDisk();
  const machine = launch({ AWS_ENDPOINT_URL: `http://127.0.0.1:${(silent.address() as AddressInfo).port}` });
  await once(silent, 'connection');
  expect(await machine.signal('SIGTERM')).toBe(0);
});

it('does not start in another environment', async () => {
  const machine = launch({ APP_ENV: 'staging' });
  expect(await machine.ended).toBe(1);
  expect(machine.output()).toContain('belongs to the environment "production"');
});

it('continues from an earlier moment, and exits if it is replaced while it hangs', async () => {
  const past = newDisk();
  memoir('restore', s3.url('tasks'), past, '--at', '3');
  memoir('backup', past, s3.url('tasks'), '--new-generation', '--environment', 'production');
  const old = await start();
  expect(await old.numbers()).toEqual([0, 1, 2]);
  void old.signal('SIGSTOP');
  await start({ DATA_DIR: newDisk() });
  expect(await old.signal('SIGCONT')).toBe(1);
  expect(old.output()).toContain('has taken over');
});
