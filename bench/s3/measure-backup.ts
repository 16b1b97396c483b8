import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';

import { paginateListObjectsV2 } from '@aws-sdk/client-s3';

import type { S3Server } from '../../test/support/databases/s3-server.js';
import { ROOT } from '../harness/launch.js';
import { count, digits, size } from '../harness/markdown.js';
import { countingProxy } from './counting-proxy.js';
import type { Workload } from './workload.js';

const MEMOIR = join(ROOT, 'dist/cli/memoir.js');
const MONTH_SECONDS = 30 * 86_400;

/** Formatted figures, by their labels. */
type Column = Readonly<Record<string, string>>;

interface Rounds {
  /** The loss window of each round, in seconds. */
  readonly windows: readonly number[];
  readonly column: Column;
}

const prefixOf = ({ history }: Workload): string => `history-${history}/`;
const headIn = (json: string): number => (JSON.parse(json) as { head: number }).head;

export async function uploadHistory(s3: S3Server, workload: Workload): Promise<void> {
  await memoir(s3, 'backup', workload.dir, s3.url(prefixOf(workload)));
}

/** Runs the workload alongside a new process of `memoir backup --every 1`, from the end of its first round. */
export async function measureRounds(s3: S3Server, workload: Workload, seconds: number): Promise<Rounds> {
  using proxy = await countingProxy(s3.port);
  const args = [MEMOIR, 'backup', workload.dir, s3.url(prefixOf(workload)), '--every', '1', '--json'];
  const env = { ...s3.env, AWS_ENDPOINT_URL: proxy.endpoint };
  const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(child, 'close');
  using _running = { [Symbol.dispose]: () => void child.kill('SIGKILL') };
  const rounds = createInterface(child.stdout);
  await Promise.race([once(rounds, 'line'), ended]);

  // The worst moment to lose the machine is just before a round ends: all writes since the previous one are lost.
  const windows: number[] = [];
  let uploaded = workload.history;
  rounds.on('line', (line) => {
    const now = performance.now();
    windows.push((now - (workload.acknowledgedAt.get(uploaded + 1) ?? now)) / 1000);
    uploaded = headIn(line);
  });
  const before = { ...usageOf(child.pid!), ...proxy.counts };
  const rate = await workload.run(seconds);
  const after = { ...usageOf(child.pid!), ...proxy.counts };
  // The backup's last round is cut short by its end, so it does not count.
  rounds.removeAllListeners('line');
  const completed = windows.length;
  child.kill();
  await ended;

  const used = (name: keyof typeof after): number => after[name] - before[name];
  const monthly = (name: keyof typeof after): string => digits(((used(name) / seconds) * MONTH_SECONDS) / 1e6);
  windows.sort((a, b) => a - b);
  const column = {
    'writes per second': count(Math.round(rate)),
    rounds: count(completed),
    'loss window, median, s': digits(windows[Math.floor(windows.length / 2)]),
    'loss window, longest, s': digits(windows.at(-1)),
    'processor time per round, ms': digits(used('processorMs') / completed),
    'read per round, from files and sockets, KiB': digits(used('readBytes') / completed / 1024),
    'uploaded per round, KiB': digits(used('sentBytes') / completed / 1024),
    'peak resident memory': size(after.peakBytes),
    'PUT per month, millions': monthly('PUT'),
    'GET and LIST per month, millions': monthly('GET'),
    'DELETE per month, millions': monthly('DELETE'),
  };
  return { windows, column };
}

/** Closes the store, and throws unless the backup has every write. */
export async function checkBackup(s3: S3Server, workload: Workload): Promise<void> {
  const { store } = workload;
  await store.close();
  const head = headIn(await memoir(s3, 'verify', s3.url(prefixOf(workload)), '--json'));
  if (head !== store.head) throw new Error(`the backup ends with batch ${head}, not ${store.head}`);
}

export async function measureSizes(s3: S3Server, workload: Workload): Promise<Column> {
  const { dir } = workload;
  let inBucket = 0;
  const pages = paginateListObjectsV2({ client: s3.client }, { Bucket: s3.bucket, Prefix: prefixOf(workload) });
  for await (const { Contents = [] } of pages) for (const { Size = 0 } of Contents) inBucket += Size;
  const inFolder = readdirSync(dir).reduce((sum, name) => sum + statSync(join(dir, name)).size, 0);
  return { folder: size(inFolder), backup: size(inBucket), 'backup / folder': digits(inBucket / inFolder) };
}

async function memoir({ env }: S3Server, ...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [MEMOIR, ...args], { env })).stdout;
}

/** See proc(5). The fields 14 and 15 of `stat` are the user and system times, in ticks of 10 ms. */
function usageOf(pid: number) {
  const read = (name: string): string => readFileSync(`/proc/${pid}/${name}`, 'utf8');
  const [user, system] = read('stat').split(' ').slice(13, 15).map(Number);
  return {
    processorMs: (user! + system!) * 10,
    readBytes: Number(/rchar: (\d+)/.exec(read('io'))![1]),
    peakBytes: Number(/VmHWM:\s+(\d+)/.exec(read('status'))![1]) * 1024,
  };
}
