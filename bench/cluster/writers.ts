/** Three processes with a store on one log, of which one, two or all write. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

import type { Sample } from '../harness/launch.js';
import type { ClientOptions, ClientResult } from './client.js';

export type WriterOptions = Pick<ClientOptions, 'engine' | 'urls' | 'clients' | 'warmup' | 'seconds'>;

/** Time in which the processes start, and that between the first one, which writes, and the others, in ms. */
const START_MS = 6000;
const FIRST_MS = 2000;

/** Processes that have the store open. */
const PROCESSES = 3;

const run = promisify(execFile);
let logs = 0;

/** Measures one round. @param writing how many processes write */
export async function measureWriters(options: WriterOptions, writing: number, round: number): Promise<Sample> {
  const writers = writing === 1 ? 'one' : 'many';
  const common = { ...options, name: `bench-${++logs}`, writers, startsAt: Date.now() + START_MS } as const;
  const script = join(import.meta.dirname, 'client.ts');
  const outputs = await Promise.all(
    Array.from({ length: PROCESSES }, async (_, i) => {
      const own: ClientOptions = { ...common, clients: i < writing ? Math.round(options.clients / writing) : 0 };
      if (i > 0) await sleep(FIRST_MS);
      const { stdout } = await run(process.execPath, ['--import', 'tsx', script, JSON.stringify(own)]);
      return JSON.parse(stdout) as ClientResult;
    }),
  );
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
