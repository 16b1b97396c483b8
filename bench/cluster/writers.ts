/** Three processes with a store on one log, of which one, two or all write. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

import { median } from '../peers/statistics.js';
import type { ClientOptions, ClientResult } from './client.js';

export interface WriterOptions extends Pick<ClientOptions, 'engine' | 'urls' | 'clients' | 'warmup' | 'seconds'> {
  readonly rounds: number;
}

interface Measurement {
  readonly perSecond: number;
  readonly p50: number;
  readonly p99: number;
  /** Runs of a body per transaction. */
  readonly runs: number;
}

/** Time in which the processes start, and that between the first one, which writes, and the others, in ms. */
const START_MS = 6000;
const FIRST_MS = 2000;

/** Processes that have the store open. */
const PROCESSES = 3;

/** How many processes write. */
const WRITING = [1, 2, 3];

const run = promisify(execFile);
let logs = 0;

/** Measures in interleaved rounds, and prints a table. The ratio is to one process that writes. */
export async function compareWriters(options: WriterOptions): Promise<void> {
  const results: (readonly Measurement[])[] = [];
  for (let round = 0; round < options.rounds; round++) {
    const all: Measurement[] = [];
    for (const writing of WRITING) all.push(await measure(options, writing));
    results.push(all);
  }
  console.log(
    '\nengine     clients  processes that write   per second   ratio   p50 ms   p99 ms   runs per transaction',
  );
  for (const [i, writing] of WRITING.entries()) {
    const cell = (digits: number, width: number, of: (own: Measurement, one: Measurement) => number): string =>
      median(results.map((all) => of(all[i]!, all[0]!)))
        .toFixed(digits)
        .padStart(width);
    const cells = [
      options.engine.padEnd(10),
      String(options.clients).padStart(7),
      String(writing).padStart(21),
      cell(0, 12, ({ perSecond }) => perSecond),
      cell(2, 7, ({ perSecond }, one) => perSecond / one.perSecond),
      cell(1, 8, ({ p50 }) => p50),
      cell(1, 8, ({ p99 }) => p99),
      cell(2, 22, ({ runs }) => runs),
    ];
    console.log(cells.join(' '));
  }
}

async function measure(options: WriterOptions, writing: number): Promise<Measurement> {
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
  return {
    perSecond: transactions / options.seconds,
    p50: Math.max(...outputs.map(({ p50 }) => p50)),
    p99: Math.max(...outputs.map(({ p99 }) => p99)),
    runs: outputs.reduce((sum, one) => sum + one.runs, 0) / transactions,
  };
}
