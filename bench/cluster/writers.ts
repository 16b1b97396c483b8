/** Three processes with a store on one log, of which one, two or all write. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { promisify } from 'node:util';

import type { Sample } from '../harness/launch.js';
import type { ClientOptions, ClientResult } from './client.js';

export type WriterOptions = Pick<ClientOptions, 'engine' | 'urls' | 'clients' | 'warmup' | 'seconds'>;

/** Processes that have the store open. */
const PROCESSES = 3;

const run = promisify(execFile);
let logs = 0;

/** Starts a process. Resolves when its store is open, with a function that runs its clients. */
async function start(options: ClientOptions, signal: AbortSignal): Promise<() => Promise<ClientResult>> {
  const script = join(import.meta.dirname, 'client.ts');
  const running = run(process.execPath, ['--import', 'tsx', script, JSON.stringify(options)], { signal });
  await Promise.race([once(running.child.stdout!, 'data'), running]);
  return async () => {
    running.child.stdin!.end();
    const [, result] = (await running).stdout.split('\n');
    return JSON.parse(result!) as ClientResult;
  };
}

/** Measures one round. @param writing how many processes write */
export async function measureWriters(options: WriterOptions, writing: number, round: number): Promise<Sample> {
  const writers = writing === 1 ? 'one' : 'many';
  const common = { ...options, name: `bench-${++logs}`, writers } as const;
  // If a process fails, the others must not wait forever.
  const ending = new AbortController();
  using _running = { [Symbol.dispose]: () => ending.abort() };
  const startProcess = (i: number) =>
    start({ ...common, clients: i < writing ? Math.round(options.clients / writing) : 0 }, ending.signal);
  // The first process always writes, so it opens the log before the others.
  const first = await startProcess(0);
  const others = await Promise.all(Array.from({ length: PROCESSES - 1 }, (_, i) => startProcess(i + 1)));
  const outputs = await Promise.all([first, ...others].map((runClients) => runClients()));
  const transactions = outputs.reduce((sum, one) => sum + one.transactions, 0);
  const figures = {
    perSecond: transactions / options.seconds,
    p50: Math.max(...outputs.map(({ p50 }) => p50)),
    p99: Math.max(...outputs.map(({ p99 }) => p99)),
    runs: outputs.reduce((sum, one) => sum + one.runs, 0) / transactions,
  };
  const { engine, clients } = options;
  return { order: { part: 'writers', rows: 0, heap: 0, engine, clients, writing }, round, figures };
}
