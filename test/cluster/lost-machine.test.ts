// The starter of the installed package, with a bucket. Each test continues with what the previous one has left.
import { execFileSync, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { HeadObjectCommand } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, inject, it, onTestFinished } from 'vitest';

import { S3Server } from '../support/databases/s3-server.js';
import { root } from '../support/repository/repository.js';

const TOKEN = randomUUID();
const PATIENCE = { timeout: 90_000, interval: 100 };
/** Generous, for a busy machine. `npm run bench -- s3` measures it. */
const LOSS_MS_MAX = 10_000;
const WRONG_KEY = { AWS_SECRET_ACCESS_KEY: 'outdated' };

const project = mkdtempSync(join(tmpdir(), 'memoir-drill-'));
const data = join(project, 'volume');
const command = join(project, 'node_modules/memoir/dist/cli/memoir.js');
let s3: S3Server;

beforeAll(async () => {
  cpSync(join(inject('installed'), 'node_modules/memoir'), join(project, 'node_modules/memoir'), { recursive: true });
  for (const name of ['@aws-sdk', 'fp-ts', 'io-ts', 'rxjs', 'tsx', 'zod'])
    symlinkSync(join(root, 'node_modules', name), join(project, 'node_modules', name));
  writeFileSync(join(project, 'package.json'), '{"dependencies":{"memoir":"*"}}');
  execFileSync(process.execPath, [command, 'init'], { cwd: project });
  s3 = await S3Server.start();
}, 120_000);

afterAll(async () => {
  rmSync(project, { recursive: true });
  await s3.stop();
});

function replaceDisk(): void {
  rmSync(data, { recursive: true, force: true, maxRetries: 5 });
  mkdirSync(data);
}

/** Runs the command of the Dockerfile. Its process group stands for the machine. */
function launch(variables: Record<string, string> = {}) {
  const settings = { APP_ENV: 'production', DATA_DIR: data, MEMOIR_SECRET: TOKEN, API_TOKENS: `ada:${TOKEN}` };
  const env = { ...s3.env, ...settings, HOST: '127.0.0.1', PORT: '0', BACKUP_URL: s3.url('tasks'), ...variables };
  const child = spawn(process.execPath, ['--import', 'tsx', 'server/main.ts'], { cwd: project, env, detached: true });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
  const ended = once(child, 'close').then(() => child.exitCode);
  const signal = (name: NodeJS.Signals): Promise<number | null> => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid!, name);
    return ended;
  };
  onTestFinished(async () => void (await signal('SIGKILL')));
  return { ended, signal, stopServer: () => child.kill(), output: () => output };
}

async function start(variables?: Record<string, string>) {
  const machine = launch(variables);
  await expect.poll(machine.output, PATIENCE).toContain('Listening on');
  const url = /Listening on (\S+)/.exec(machine.output())![1]!;
  const post = async (path: string, body: unknown): Promise<unknown> => {
    const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' };
    const response = await fetch(`${url}/${path}`, { method: 'POST', headers, body: JSON.stringify(body) });
    if (!response.ok) throw new Error(await response.text());
    return ((await response.json()) as { result: unknown }).result;
  };
  return {
    ...machine,
    status: async (path: string) => (await fetch(url + path)).status,
    add: (number: number) => post('commands', { id: randomUUID(), name: 'add', input: { title: String(number) } }),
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

/** Resolves when the backup has committed this many times, each of which replaces its head. */
async function commits(count: number): Promise<void> {
  const head = new HeadObjectCommand({ Bucket: s3.bucket, Key: 'tasks/head.json.gz' });
  const version = async () => (await s3.client.send(head).catch(() => undefined))?.ETag;
  for (let i = 0; i < count; i++) {
    const before = await version();
    await expect.poll(version, PATIENCE).not.toBe(before);
  }
}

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
    const numbers = await server.numbers();
    expect(numbers).toEqual([...numbers.keys()]);
    expect(numbers.length).toBeGreaterThan(count);
    const lost = times.slice(numbers.length - count);
    expect(lost.filter((time) => signal === 'SIGTERM' || time < killedAt - LOSS_MS_MAX)).toEqual([]);
    count = numbers.length;
  }
  const report = execFileSync(process.execPath, [command, 'verify', s3.url('tasks'), '--json'], { env: s3.env });
  expect(JSON.parse(String(report))).toMatchObject({ isWhole: true, generation: 3 });
});

it('serves its folder while the bucket is unavailable, and reports that the backup is late', async () => {
  const server = await start(WRONG_KEY);
  await server.add(-1);
  await expect.poll(server.output, PATIENCE).toContain('The backup is late');
  expect([await server.status('/health'), await server.status('/health/backup')]).toEqual([200, 503]);
});

it('does not start on an empty folder while the bucket is unavailable', async () => {
  replaceDisk();
  const machine = launch(WRONG_KEY);
  expect(await machine.ended).toBe(1);
  expect(machine.output()).toContain('--if-empty" has failed');
});

it('ends its restore on SIGTERM', async () => {
  const silent = createServer((socket) => socket.on('error', () => undefined).resume()).listen(0, '127.0.0.1');
  onTestFinished(() => void silent.close());
  await once(silent, 'listening');
  replaceDisk();
  const machine = launch({ AWS_ENDPOINT_URL: `http://127.0.0.1:${(silent.address() as AddressInfo).port}` });
  await once(silent, 'connection');
  machine.stopServer();
  // The restore shares the server's output, so this also waits for its end.
  expect(await machine.ended).toBe(0);
  expect(machine.output()).toBe('memoir: interrupted\n');
});

it('stops if the bucket refuses its backup', async () => {
  const machine = launch({ APP_ENV: 'staging' });
  expect(await machine.ended).toBe(1);
  expect(machine.output()).toMatch(/was not updated[^]*The backup has ended/);
});
